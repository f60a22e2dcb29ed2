package fakeapi_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/kubernetes/pkg/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

func TestTokens(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := serviceaccount.JWTTokenGenerator(serviceaccount.LegacyIssuer, key)
	if err != nil {
		t.Fatal(err)
	}
	options := fakeapi.Options{Access: fakeapi.Access{
		Users:                []fakeapi.User{{Token: "secret", Name: "jane"}},
		ServiceAccountTokens: fakeapi.ServiceAccountTokens{SigningKey: key},
	}}
	inBubble(t, options, func(s script) {
		const secret, reviews = "/api/v1/namespaces/default/secrets", "POST /apis/authentication.k8s.io/v1/tokenreviews"
		core := clientFor(s, s.server.RESTConfig()).CoreV1()
		s.must("POST /api/v1/namespaces/default/serviceaccounts", "metadata: {name: robot}")
		serviceAccount, err := core.ServiceAccounts("default").Get(s.Context(), "robot", metav1.GetOptions{})
		if err != nil {
			s.Fatal(err)
		}
		public, private := serviceaccount.LegacyClaims(*serviceAccount,
			corev1.Secret{ObjectMeta: serviceAccount.ObjectMeta})
		token, err := signer.GenerateToken(s.Context(), public, private)
		if err != nil {
			s.Fatal(err)
		}
		s.must("POST "+secret, `{type: kubernetes.io/service-account-token, stringData: {token: `+token+`},
  metadata: {name: robot, annotations: {kubernetes.io/service-account.name: robot}}}`)
		review := "spec: {token: " + token + "}"
		s.expect(reviews, review, `"username":"system:serviceaccount:default:robot"`)
		s.get(secret+"/robot", "kubernetes.io/legacy-token-last-used")
		s.must("DELETE "+secret+"/robot", "")
		s.expect(reviews, review, "Token has been invalidated")

		s.expect(reviews, "spec: {token: secret}", `"username":"jane"`,
			`"audiences":\["https://kubernetes.default.svc"\]`)
		s.expect(reviews, "spec: {token: secret, audiences: [other]}", "!jane")

		// The token that a kubelet requests is valid for a year.
		s.must("POST "+podsPath, podWith("a", "serviceAccountName: robot"))
		bound, err := core.ServiceAccounts("default").CreateToken(s.Context(), "robot", &authenticationv1.TokenRequest{
			Spec: authenticationv1.TokenRequestSpec{
				ExpirationSeconds: new(int64(3607)),
				BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: "a"},
			},
		}, metav1.CreateOptions{})
		if err != nil {
			s.Fatal(err)
		}
		time.Sleep(2 * time.Hour)
		s.expect(reviews, "spec: {token: "+bound.Status.Token+"}", `"authenticated":true`)
	})
}

func TestUsedTokenIsValidatedAgain(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const reviews, accepted = "POST /apis/authentication.k8s.io/v1/tokenreviews", `"authenticated":true`
		accounts := clientFor(s, s.server.RESTConfig()).CoreV1().ServiceAccounts("default")
		tokens := map[string]string{}
		for _, name := range []string{"deleted", "expired"} {
			s.must("POST /api/v1/namespaces/default/serviceaccounts", "metadata: {name: "+name+"}")
			request := &authenticationv1.TokenRequest{}
			issued, err := accounts.CreateToken(s.Context(), name, request, metav1.CreateOptions{})
			if err != nil {
				s.Fatal(err)
			}
			tokens[name] = issued.Status.Token
			for range 2 {
				s.expect(reviews, "spec: {token: "+tokens[name]+"}", accepted, ":default:"+name,
					`"audiences":\["https://kubernetes.default.svc"\]`)
				s.expect(reviews, "spec: {token: "+tokens[name]+", audiences: [other]}", "!"+accepted)
			}
		}
		s.must("DELETE /api/v1/namespaces/default/serviceaccounts/deleted", "")
		s.expect(reviews, "spec: {token: "+tokens["deleted"]+"}", "!"+accepted, "not found")
		time.Sleep(2 * time.Hour)
		s.expect(reviews, "spec: {token: "+tokens["expired"]+"}", "!"+accepted, "has expired")
	})
}

func TestTokenOfWebSocket(t *testing.T) {
	t.Parallel()
	config := start(t, fakeapi.Options{}).RESTConfig()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, config.Host+podsPath+"/a", nil)
	if err != nil {
		t.Fatal(err)
	}
	token := base64.RawURLEncoding.EncodeToString([]byte(config.BearerToken))
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Protocol": {
		"base64url.bearer.authorization.k8s.io." + token + ", a",
	}}
	config.BearerToken, config.NextProtos = "", []string{"http/1.1"}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	defer client.CloseIdleConnections()
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusNotFound {
		t.Errorf("got %s, want 404, which only the administrator gets", response.Status)
	}
}

func TestFlowControlHeaders(t *testing.T) {
	t.Parallel()
	s := script{t, start(t, fakeapi.Options{})}
	for _, test := range []struct{ user, path, schema, level string }{
		{"", "/livez/ping", "exempt", "exempt"},
		{"jane", "/livez", "probes", "exempt"},
		{"jane", podsPath, "global-default", "global-default"},
		{"system:serviceaccount:default:a", podsPath, "service-accounts", "workload-low"},
		{"system:serviceaccount:kube-system:a", podsPath, "kube-system-service-accounts", "workload-high"},
	} {
		header := do(t, s.server, http.MethodGet, test.path, "", "Impersonate-User", test.user).header
		const group = "/apis/flowcontrol.apiserver.k8s.io/v1/"
		s.get(group+"flowschemas/"+test.schema, `"uid":"`+header.Get("X-Kubernetes-PF-FlowSchema-UID")+`"`)
		s.get(group+"prioritylevelconfigurations/"+test.level,
			`"uid":"`+header.Get("X-Kubernetes-PF-PriorityLevel-UID")+`"`)
	}
}

func TestFormsOfPaths(t *testing.T) {
	t.Parallel()
	s := script{t, start(t, fakeapi.Options{})}
	for _, path := range []string{"//api/v1/namespaces", "//apis/apps", "/apis//v1/namespaces", "/apis//v1"} {
		s.get(path, "^404")
	}
	for _, path := range []string{
		"/.well-known/openid-configuration/", "/openid/v1/jwks/", "/api/v1/componentstatuses/etcd-0",
	} {
		s.get(path, "^200")
	}
}

// As in a kube-apiserver, params of built-in kinds have no managedFields.
func TestManagedFieldsOfParams(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		s.must("POST /api/v1/namespaces", "metadata: {name: a, labels: {a: b}}")
		s.must("POST /api/v1/namespaces/a/configmaps", "{metadata: {name: a}, data: {a: b}}")
		s.must("POST "+policiesPath, `{metadata: {name: a}, spec: {paramKind: {apiVersion: v1, kind: ConfigMap},
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]},
  validations: [{expression: "has(params.metadata.managedFields)"}]}}`)
		s.must("POST "+bindingsPath, `{metadata: {name: a},
  spec: {policyName: a, validationActions: [Deny], paramRef: {name: a, parameterNotFoundAction: Allow}}}`)
		s.expect("POST /api/v1/namespaces/a/pods", podWith("a", ""), "failed expression")
	})
}
