package registry

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"net/http"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	tokenunion "k8s.io/apiserver/pkg/authentication/token/union"
	"k8s.io/kubernetes/pkg/serviceaccount"
)

// defaultIssuer is the issuer of tokens in most clusters.
const defaultIssuer = "https://kubernetes.default.svc"

// Tokens signs and verifies service account tokens, which are JSON Web Tokens. They expire by the
// wall clock.
type Tokens struct {
	issuers       []string
	audiences     authenticator.Audiences
	generator     serviceaccount.TokenGenerator
	maxExpiration time.Duration
	keys          serviceaccount.PublicKeysGetter
}

// TokenOptions configure Tokens. See fakeapi.ServiceAccountTokens.
type TokenOptions struct {
	Issuers       []string
	Audiences     []string
	SigningKey    crypto.Signer
	PublicKeys    []crypto.PublicKey
	MaxExpiration time.Duration
}

// NewTokens returns Tokens. It creates a key if the options have none.
func NewTokens(options TokenOptions) (*Tokens, error) {
	if len(options.Issuers) == 0 {
		options.Issuers = []string{defaultIssuer}
	}
	if len(options.Audiences) == 0 {
		options.Audiences = options.Issuers
	}
	if options.SigningKey == nil {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return nil, fmt.Errorf("create a key: %w", err)
		}
		options.SigningKey = key
	}
	generator, err := serviceaccount.JWTTokenGenerator(options.Issuers[0], options.SigningKey)
	if err != nil {
		return nil, fmt.Errorf("use the signing key: %w", err)
	}
	public := []any{options.SigningKey.Public()}
	for _, key := range options.PublicKeys {
		public = append(public, key)
	}
	keys, err := serviceaccount.StaticPublicKeysGetter(public)
	if err != nil {
		return nil, fmt.Errorf("use the public keys: %w", err)
	}
	return &Tokens{options.Issuers, options.Audiences, generator, options.MaxExpiration, keys}, nil
}

// Audiences returns the audiences that the server accepts.
func (t *Tokens) Audiences() authenticator.Audiences { return t.audiences }

// TokenAuthenticator returns an authenticator for service account tokens, from Secrets and from
// TokenRequests. It rejects a token if its service account or the object that it is bound to no
// longer exists.
func (r *Registry) TokenAuthenticator() (authenticator.Token, error) {
	tokens, objects := r.options.Tokens, tokenObjects{r.Sources()}
	inSecret, err := serviceaccount.NewLegacyValidator(true, objects, r.coreClient())
	if err != nil {
		return nil, err
	}
	return tokenunion.New(
		serviceaccount.JWTTokenAuthenticator([]string{serviceaccount.LegacyIssuer}, tokens.keys, tokens.audiences,
			inSecret),
		verifyingOnce(tokens, serviceaccount.NewValidator(objects)),
	), nil
}

// OpenIDHandlers returns the handlers of the OpenID discovery pages by path.
func (t *Tokens) OpenIDHandlers(address string) (map[string]http.Handler, error) {
	provider, err := serviceaccount.NewOpenIDMetadataProvider(t.issuers[0], "", address, t.keys)
	if err != nil {
		return nil, fmt.Errorf("pages of the token issuer: %w", err)
	}
	page := func(contentType string, content func() ([]byte, int)) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			data, age := content()
			w.Header().Set("Content-Type", contentType)
			w.Header().Set("Cache-Control", fmt.Sprintf("public, max-age=%d", age))
			_, _ = w.Write(data) // fails only if the client has closed the connection
		})
	}
	configuration := page("application/json", provider.GetConfigJSON)
	keys := page("application/jwk-set+json", provider.GetKeysetJSON)
	return map[string]http.Handler{
		serviceaccount.OpenIDConfigPath: configuration, serviceaccount.OpenIDConfigPath + "/": configuration,
		serviceaccount.JWKSPath: keys, serviceaccount.JWKSPath + "/": keys,
	}, nil
}

// tokenObjects looks up the objects that tokens are bound to.
type tokenObjects struct{ *Sources }

var _ serviceaccount.ServiceAccountTokenGetter = tokenObjects{}

func (t tokenObjects) GetServiceAccount(ctx context.Context, namespace, name string) (*corev1.ServiceAccount, error) {
	return storedObject[*corev1.ServiceAccount](ctx, t.Sources, corev1.SchemeGroupVersion, "ServiceAccount", namespace,
		name)
}

func (t tokenObjects) GetPod(ctx context.Context, namespace, name string) (*corev1.Pod, error) {
	return storedObject[*corev1.Pod](ctx, t.Sources, corev1.SchemeGroupVersion, "Pod", namespace, name)
}

func (t tokenObjects) GetSecret(ctx context.Context, namespace, name string) (*corev1.Secret, error) {
	return storedObject[*corev1.Secret](ctx, t.Sources, corev1.SchemeGroupVersion, "Secret", namespace, name)
}

func (t tokenObjects) GetNode(ctx context.Context, name string) (*corev1.Node, error) {
	return storedObject[*corev1.Node](ctx, t.Sources, corev1.SchemeGroupVersion, "Node", "", name)
}

func (t tokenObjects) GetValidatingWebhookConfiguration(ctx context.Context,
	name string) (*admissionregistrationv1.ValidatingWebhookConfiguration, error) {
	return storedObject[*admissionregistrationv1.ValidatingWebhookConfiguration](ctx, t.Sources,
		admissionregistrationv1.SchemeGroupVersion, "ValidatingWebhookConfiguration", "", name)
}

func (t tokenObjects) GetMutatingWebhookConfiguration(ctx context.Context,
	name string) (*admissionregistrationv1.MutatingWebhookConfiguration, error) {
	return storedObject[*admissionregistrationv1.MutatingWebhookConfiguration](ctx, t.Sources,
		admissionregistrationv1.SchemeGroupVersion, "MutatingWebhookConfiguration", "", name)
}
