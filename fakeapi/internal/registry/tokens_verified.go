package registry

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"gopkg.in/go-jose/go-jose.v2/jwt"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	apiserveraccount "k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/kubernetes/pkg/serviceaccount"
	"k8s.io/utils/lru"
)

// maxVerified and maxVerifiedSize limit the number of remembered tokens, and the bytes of each.
const maxVerified, maxVerifiedSize = 256, 8 << 10

// verifyingOnce returns an authenticator that parses a token and verifies its signature only once,
// because the keys never change. The validator still sees each request, so a token is rejected as soon
// as it expires or its objects are deleted.
func verifyingOnce[Private any](t *Tokens, validator serviceaccount.Validator[Private]) authenticator.Token {
	verified := lru.New(maxVerified)
	return authenticator.TokenFunc(func(ctx context.Context, token string) (*authenticator.Response, bool, error) {
		audiences, hasAudiences := authenticator.AudiencesFrom(ctx)
		key := sha256.Sum256(fmt.Appendf(nil, "%t %q %s", hasAudiences, audiences, token))
		if known, isKnown := verified.Get(key); isKnown {
			return known.(*verifiedToken[Private]).authenticate(ctx, token)
		}
		v := &verifiedToken[Private]{validator: validator}
		response, ok, err := serviceaccount.JWTTokenAuthenticator(t.issuers, t.keys, t.audiences, v).
			AuthenticateToken(ctx, token)
		// Kubernetes adds an audit annotation to each request whose token has no audience.
		if ok && len(v.public.Audience) > 0 && len(token) <= maxVerifiedSize {
			v.audiences = slices.Clone(response.Audiences)
			verified.Add(key, v)
		}
		return response, ok, err
	})
}

// verifiedToken is a validator that keeps the claims of one token.
type verifiedToken[Private any] struct {
	validator serviceaccount.Validator[Private]
	public    *jwt.Claims
	private   *Private
	// audiences are those of the token that the request has asked for.
	audiences authenticator.Audiences
}

// Validate implements serviceaccount.Validator.
func (v *verifiedToken[Private]) Validate(
	ctx context.Context, token string, public *jwt.Claims, private *Private,
) (*apiserveraccount.ServiceAccountInfo, error) {
	v.public, v.private = public, private
	return v.validator.Validate(ctx, token, public, private)
}

// authenticate validates the kept claims again.
func (v *verifiedToken[Private]) authenticate(
	ctx context.Context, token string,
) (*authenticator.Response, bool, error) {
	account, err := v.validator.Validate(ctx, token, v.public, v.private)
	if err != nil {
		return nil, false, err
	}
	return &authenticator.Response{User: account.UserInfo(), Audiences: slices.Clone(v.audiences)}, true, nil
}
