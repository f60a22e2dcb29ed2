"""A validating webhook that limits the replicas of Deployments. It has one bug, which the check finds."""
import http.server, json, os, socketserver, ssl, traceback


def decide(deployment):
    if deployment["spec"]["replicas"] > 10 and deployment["metadata"]["labels"].get("size") != "large":
        return {"allowed": False, "status": {"message": "more than 10 replicas need the label size: large"}}
    return {"allowed": True}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        try:
            review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            request = review.pop("request")
            review["response"] = dict(decide(request["object"]), uid=request["uid"])
            status, body = 200, json.dumps(review).encode()
        except Exception:
            traceback.print_exc()
            status, body = 500, b"Internal Server Error"
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass


# The servers of http.server look up their own host name, which can be slow on macOS.
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128

    def get_request(self):
        connection, address = self.socket.accept()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)  # a new one, because the certificate can be renewed
        context.load_cert_chain(os.environ["CERTS"] + "/tls.crt", os.environ["CERTS"] + "/tls.key")
        return context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False), address


Server(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
