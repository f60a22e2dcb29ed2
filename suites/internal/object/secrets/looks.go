package secrets

import (
	"encoding/base64"
	"regexp"
	"strings"
	"sync"
)

// This file finds the credentials that have a well-known form.

// look is the form of a kind of credential.
type look struct {
	// sign is in each match. Searching for it first is much faster than the pattern.
	sign string
	// pattern has the credential in its first group that matches, or else is the credential.
	pattern *regexp.Regexp
	// confirm, if not nil, reports whether a match is a credential.
	confirm func(value string) bool
}

// looks returns the forms of credentials.
var looks = sync.OnceValue(func() (all []look) {
	add := func(sign, pattern string, confirm func(string) bool) {
		all = append(all, look{sign, regexp.MustCompile(pattern), confirm})
	}
	for prefix, rest := range map[string]string{
		"eyJ":             `[\w-]{8,}\.[\w-]{8,}(?:\.[\w-]+)*`, // a JWT
		"gh":              `[pousr]_[A-Za-z0-9]{16,}`,
		"github_pat_":     `\w{16,}`,
		"gl":              `(?:pat|cbt|dt|rt|ptt)-[\w-]{16,}`,
		"AKIA":            `[A-Z0-9]{16}\b`,
		"ASIA":            `[A-Z0-9]{16}\b`,
		"AIza":            `[\w-]{35}`,
		"ya29.":           `[\w-]{20,}`,
		"xox":             `[abeprs]-[\w-]{10,}`,
		"sk_live_":        `\w{16,}`,
		"sk-":             `(?:ant|proj)-[\w-]{20,}`,
		"hvs.":            `[\w-]{20,}`,
		"npm_":            `[A-Za-z0-9]{36}`,
		"dckr_pat_":       `[\w-]{16,}`,
		"AGE-SECRET-KEY-": `\w{20,}`,
	} {
		add(prefix, regexp.QuoteMeta(prefix)+rest, nil)
	}
	// A key that was cut has no END line.
	add("PRIVATE KEY", `-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z ]*-----`+
		`(?:((?:-{0,4}[^-])+)-----END|((?:(?:\s|\\+[nr])+[A-Za-z0-9+/=]{16,})+))`, nil)
	add("Bearer ", `Bearer ([\w.~+/-]{5,}[\w~+/-]=*)`, isNotPlain)
	add("Basic ", `Basic ([A-Za-z0-9+/]{6,}=*)`, isEncodedLogin)
	add("hooks.slack.com/", `hooks\.slack\.com/services/([\w/]{20,})`, nil)
	add("@tcp(", `\w:([^\s:"']+)@tcp\(`, isPassword)                        // an address of MySQL in Go
	add("machine ", `machine \S+\s+login \S+\s+password (\S+)`, isPassword) // .netrc
	add(";P", `;P(?:wd|WD)=([^;\s"]+)`, isPassword)                         // a connection string of ODBC
	// A password can have a slash, but so can what follows a port.
	add("@", `://[^\s:/"'\\]*:(?:([^\s/"]+)|((?:\d+[A-Za-z]|[^\s\d/"])[^\s@"]*))@`, isPassword)
	add("@", `://([^\s:/@"'\\]{16,})(?::|:x-oauth-basic)?@`, isNotPlain) // a token in place of the user
	return all
})

func isNotPlain(value string) bool { return isPassword(value) && !isPlain(value) }

func isPassword(value string) bool { return !isPlaceholder("password", value) }

// isEncodedLogin reports whether a value is USER:PASSWORD in base64.
func isEncodedLogin(value string) bool {
	decoded, err := base64.StdEncoding.DecodeString(value)
	return err == nil && isText(string(decoded)) && strings.Contains(string(decoded), ":")
}

// findByLook returns where a text has credentials with a well-known form.
func findByLook(text string) (spans []span) {
	for _, l := range looks() {
		if !strings.Contains(text, l.sign) {
			continue
		}
		for _, match := range l.pattern.FindAllStringSubmatchIndex(text, -1) {
			s := credentialOf(match)
			isConfirmed := l.confirm == nil || l.confirm(text[s.start:s.end])
			isDigest := strings.HasPrefix(text[s.end:], "@sha256:") // as in oci://name:tag@sha256:...
			if isConfirmed && !isDigest && !splitsWord(text, s.start) {
				spans = append(spans, s)
			}
		}
	}
	return spans
}

// credentialOf returns the first group of a match that is set, or else the whole match.
func credentialOf(match []int) span {
	for i := 2; i < len(match); i += 2 {
		if match[i] >= 0 {
			return span{match[i], match[i+1]}
		}
	}
	return span{match[0], match[1]}
}
