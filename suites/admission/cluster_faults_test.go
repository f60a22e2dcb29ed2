package admission

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// This file has the bugs and outages that a testCluster can simulate.

// middleware handles the requests to a testCluster. It calls next to pass one on.
type middleware func(w http.ResponseWriter, r *http.Request, next http.Handler)

// outage answers all requests in place of the server for some time, after each request that begins one.
func outage(length time.Duration, response http.HandlerFunc, begins func(*http.Request) bool) middleware {
	var end atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if time.Now().UnixNano() > end.Load() && begins(r) {
			end.Store(time.Now().Add(length).UnixNano())
		}
		if time.Now().UnixNano() < end.Load() {
			next = response
		}
		next.ServeHTTP(w, r)
	}
}

// nth matches only one of the matching requests, counted from 1.
func nth(n int32, matches func(*http.Request) bool) func(*http.Request) bool {
	var count atomic.Int32
	return func(r *http.Request) bool { return matches(r) && count.Add(1) == n }
}

// requestFor matches the requests whose method and path match a regular expression.
func requestFor(pattern string) func(*http.Request) bool {
	expression := regexp.MustCompile(pattern)
	return func(r *http.Request) bool { return expression.MatchString(r.Method + " " + r.URL.Path) }
}

func abort(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func unauthorized(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }

// peekBody returns the body of a request, and leaves it for the next handler.
func peekBody(t *testing.T, r *http.Request) string {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Log("read a request:", err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return string(body)
}

// rejecting answers some requests with a Status.
func rejecting(code int, matches func(*http.Request) bool) middleware {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if !matches(r) {
			next.ServeHTTP(w, r)
			return
		}
		respond(w, code, "no")
	}
}

// rewriting returns a middleware that replaces the matches of a pattern in the bodies of POST, PUT and PATCH.
func rewriting(pattern, replacement string) middleware {
	expression := regexp.MustCompile(pattern)
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		body, _ := io.ReadAll(r.Body) // the server rejects an incomplete one
		body = expression.ReplaceAll(body, []byte(replacement))
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		next.ServeHTTP(w, r)
	}
}

// changingResponses returns a middleware that can change each response to a request for ConfigMaps.
func changingResponses(change func(*http.Request, *httptest.ResponseRecorder), inner middleware) middleware {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		response := httptest.NewRecorder()
		if inner == nil {
			next.ServeHTTP(response, r)
		} else {
			inner(response, r, next)
		}
		if strings.Contains(r.URL.Path, "/configmaps") {
			change(r, response)
		}
		maps.Copy(w.Header(), response.Header())
		w.Header().Del("Content-Length")
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w)
	}
}

func replaceIn(response *httptest.ResponseRecorder, from, to string) {
	response.Body = bytes.NewBufferString(strings.Replace(response.Body.String(), from, to, 1))
}

func isCreateOfConfigMap(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/configmaps")
}

func respond(w http.ResponseWriter, code int, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": %d, "message": %q}`,
		code, message)
}
