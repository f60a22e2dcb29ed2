package kubeapiserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onsi/gomega"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// server is a running command with flags for most features.
type server struct {
	dir       string
	address   string
	authority *certs.Authority // signs client certificates
	stderr    *bytes.Buffer
}

// write writes a file to the server's directory and returns its path.
func (s *server) write(t *testing.T, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// writePair writes a certificate and its key.
func (s *server) writePair(t *testing.T, name string, pair tls.Certificate, err error) (certificate, key string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	certificatePEM, keyPEM, err := certs.Encode(pair)
	if err != nil {
		t.Fatal(err)
	}
	return s.write(t, name+".crt", certificatePEM), s.write(t, name+".key", keyPEM)
}

// start runs the command until the end of the test.
func start(t *testing.T) *server {
	t.Helper()
	authority, err := certs.NewAuthority("clients")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{dir: t.TempDir(), address: freeAddress(t), authority: authority, stderr: &bytes.Buffer{}}
	storage, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	stored := make(chan error, 1)
	go func() { stored <- fakeapi.ServeData(t.Context(), storage, filepath.Join(s.dir, "data")) }()

	pair, err := authority.Server("127.0.0.1")
	s.writePair(t, "apiserver", pair, err)
	pair, err = authority.Server("signer")
	serviceAccountCertificate, serviceAccountKey := s.writePair(t, "accounts", pair, err)
	clients := s.write(t, "clients.crt", authority.PEM())
	host, port, err := net.SplitHostPort(s.address)
	if err != nil {
		t.Fatal(err)
	}
	command := newCommand()
	command.SetErr(s.stderr)
	command.SetArgs([]string{
		"--bind-address=" + host, "--secure-port=" + port, "--cert-dir=" + s.dir, "--etcd-servers=http://" +
			storage.Addr().String(), "--client-ca-file=" + clients, "--service-account-issuer=https://" + s.address,
		"--service-account-key-file=" + serviceAccountCertificate,
		"--service-account-signing-key-file=" + serviceAccountKey,
		"--service-cluster-ip-range=10.1.0.0/24,fd00::/108", "--authorization-mode=Node,RBAC",
		"--token-auth-file=" + s.write(t, "tokens.csv", []byte(`secret,jane,7,"dev,qa"`)),
		"--requestheader-client-ca-file=" + clients, "--requestheader-allowed-names=proxy",
		"--requestheader-username-headers=X-Remote-User", "--requestheader-group-headers=X-Remote-Group",
		"--runtime-config=api/beta=true", "--audit-log-path=" + filepath.Join(s.dir, "audit.log"),
		"--audit-policy-file=" + s.write(t, "policy.yaml",
			[]byte("apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]")),
		"--profiling=false", "--enable-bootstrap-token-auth", "--service-account-max-token-expiration=2h",
	})
	ended := make(chan error, 1)
	go func() { ended <- command.ExecuteContext(t.Context()) }()
	t.Cleanup(func() { // the context of the test is done
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := <-stored; err != nil {
			t.Error(err)
		}
	})
	for {
		conn, err := net.Dial("tcp", s.address)
		if err == nil {
			conn.Close()
			return s
		}
		select {
		case err := <-ended:
			ended <- err
			t.Fatalf("the server ended early: %v", err)
		case <-time.After(time.Millisecond):
		}
	}
}

func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().String()
}

// client returns a client without credentials, except those that change adds.
func (s *server) client(change func(*rest.Config)) *kubernetes.Clientset {
	config := &rest.Config{Host: "https://" + s.address,
		TLSClientConfig: rest.TLSClientConfig{CAData: s.authority.PEM()}}
	change(config)
	return kubernetes.NewForConfigOrDie(config)
}

// certificate returns a function for client that adds a client certificate.
func (s *server) certificate(t *testing.T, user string, groups ...string) func(*rest.Config) {
	t.Helper()
	pair, err := s.authority.Client(user, groups...)
	certificate, key := s.writePair(t, "client-"+user, pair, err)
	return func(config *rest.Config) { config.CertFile, config.KeyFile = certificate, key }
}

func TestFlags(t *testing.T) {
	t.Setenv(collectorVariable, "true")
	s := start(t)
	admin := s.client(s.certificate(t, "admin", "system:masters"))
	expectCollectedGarbage(t, admin)
	proxy := s.certificate(t, "proxy")
	serviceAccount, err := admin.CoreV1().ServiceAccounts("default").Create(t.Context(),
		&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "robot"}}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	day := authenticationv1.TokenRequestSpec{ExpirationSeconds: ptr.To[int64](86400)}
	request, err := admin.CoreV1().ServiceAccounts("default").CreateToken(t.Context(), serviceAccount.Name,
		&authenticationv1.TokenRequest{Spec: day}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if left := time.Until(request.Status.ExpirationTimestamp.Time); left > 2*time.Hour {
		t.Errorf("the token expires in %v, want at most 2h", left)
	}

	for name, test := range map[string]struct {
		credentials func(*rest.Config)
		user        string
		groups      []string
	}{
		"client certificate": {s.certificate(t, "ann", "ops"), "ann", []string{"ops", "system:authenticated"}},
		"token file": {func(c *rest.Config) { c.BearerToken = "secret" }, "jane",
			[]string{"dev", "qa", "system:authenticated"}},
		"request headers": {func(c *rest.Config) {
			proxy(c)
			c.Wrap(func(next http.RoundTripper) http.RoundTripper {
				return transport.NewAuthProxyRoundTripper("joe", "", []string{"web"}, nil, next)
			})
		}, "joe", []string{"web", "system:authenticated"}},
		"service account": {func(c *rest.Config) { c.BearerToken = request.Status.Token },
			"system:serviceaccount:default:robot",
			[]string{"system:serviceaccounts", "system:serviceaccounts:default", "system:authenticated"}},
	} {
		t.Run(name, func(t *testing.T) {
			review, err := s.client(test.credentials).AuthenticationV1().SelfSubjectReviews().Create(t.Context(),
				&authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
			if err != nil {
				t.Fatal(err)
			}
			user := review.Status.UserInfo
			if user.Username != test.user || !slices.Equal(user.Groups, test.groups) {
				t.Errorf("user %s in groups %q, want %s in %q", user.Username, user.Groups, test.user, test.groups)
			}
		})
	}
	t.Run("unknown token", func(t *testing.T) {
		guest := s.client(func(c *rest.Config) { c.BearerToken = "guess" })
		if _, err := guest.Discovery().ServerVersion(); !apierrors.IsUnauthorized(err) {
			t.Errorf("error %v, want Unauthorized", err)
		}
	})
	t.Run("node authorizer", func(t *testing.T) {
		// Kubernetes' authorizer gives this reason. The roles alone would give none.
		node := s.client(s.certificate(t, "system:node:n1", "system:nodes"))
		_, err := node.CoreV1().Secrets("default").Get(t.Context(), "other", metav1.GetOptions{})
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "no relationship found between node 'n1'") {
			t.Errorf("error %v, want that the node is not related to the secret", err)
		}
	})
	t.Run("rules of several authorizers", func(t *testing.T) {
		spec := authorizationv1.SelfSubjectRulesReviewSpec{Namespace: "default"}
		review, err := s.client(s.certificate(t, "ann")).AuthorizationV1().SelfSubjectRulesReviews().Create(t.Context(),
			&authorizationv1.SelfSubjectRulesReview{Spec: spec}, metav1.CreateOptions{})
		if err != nil || review.Status.Incomplete || len(review.Status.ResourceRules) == 0 {
			t.Errorf("got %+v, %v; want a complete list", review.Status, err)
		}
	})
	t.Run("bootstrap token", func(t *testing.T) {
		_, err := admin.CoreV1().Secrets("kube-system").Create(t.Context(), &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Name: "bootstrap-token-abcdef"}, Type: corev1.SecretTypeBootstrapToken,
			StringData: map[string]string{
				"token-id": "abcdef", "token-secret": "0123456789abcdef", "usage-bootstrap-authentication": "true",
			},
		}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		joining := s.client(func(c *rest.Config) { c.BearerToken, c.QPS = "abcdef.0123456789abcdef", -1 })
		err = wait.PollUntilContextTimeout(t.Context(), time.Millisecond, time.Minute, true,
			func(context.Context) (bool, error) { // until the informer has the Secret
				_, err := joining.Discovery().ServerVersion()
				return err == nil, nil
			})
		if err != nil {
			t.Error(err)
		}
	})
	t.Run("two ranges of cluster IPs", func(t *testing.T) {
		service, err := admin.CoreV1().Services("default").Create(t.Context(), &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Name: "web"},
			Spec: corev1.ServiceSpec{
				IPFamilyPolicy: new(corev1.IPFamilyPolicyRequireDualStack), Ports: []corev1.ServicePort{{Port: 80}},
			},
		}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if ips := service.Spec.ClusterIPs; len(ips) != 2 || !strings.HasPrefix(ips[0], "10.1.0.") ||
			!strings.HasPrefix(ips[1], "fd00::") {
			t.Errorf("cluster IPs %q, want one from each range", ips)
		}
	})
	t.Run("beta versions", func(t *testing.T) {
		if _, err := admin.Discovery().ServerResourcesForGroupVersion("resource.k8s.io/v1beta2"); err != nil {
			t.Error(err)
		}
	})
	t.Run("audit log", func(t *testing.T) {
		log, err := os.ReadFile(filepath.Join(s.dir, "audit.log"))
		if err != nil || !bytes.Contains(log, []byte(`"username":"jane"`)) {
			t.Errorf("no event of jane in the log, %v:\n%s", err, log)
		}
	})
	t.Run("ignored flags", func(t *testing.T) {
		if text := s.stderr.String(); !strings.Contains(text, "ignores these flags: --profiling\n") {
			t.Errorf("message %q, want one about --profiling", text)
		}
	})
}

func expectCollectedGarbage(t *testing.T, admin *kubernetes.Clientset) {
	secrets := admin.CoreV1().Secrets("default")
	gone := metav1.OwnerReference{APIVersion: "v1", Kind: "Pod", Name: "gone", UID: "gone"}
	orphan := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "a", OwnerReferences: []metav1.OwnerReference{gone}}}
	if _, err := secrets.Create(t.Context(), orphan, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	gomega.NewWithT(t).Eventually(secrets.List, time.Minute).WithArguments(t.Context(), metav1.ListOptions{}).
		Should(gomega.HaveField("Items", gomega.BeEmpty()))
}
