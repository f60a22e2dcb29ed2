package secrets

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// This file decides whether the value of a flag, a variable or a field is a credential.

// hint is what a name says about its value.
type hint int

const (
	// hintPublic is for a name such as tokenFile or GITHUB_SHA. Its value is not a credential.
	hintPublic hint = iota
	hintNone
	// hintFaint is for a name such as "key". Its value is a credential if a program generated it.
	hintFaint
	// hintWeak is for a name such as "secret", whose value is often the name of a Secret. Its value
	// is a credential unless it is plain.
	hintWeak
	// hintStrong is for a name such as "password". Even a plain word is a credential.
	hintStrong
)

// These expressions match the result of wordsOf.
var (
	switchName = regexp.MustCompile(`^(use|enable|disable|no|skip|require|allow|show|print|automount) `)
	publicName = regexp.MustCompile(`(^| )(checksum|hash|sha|digest|commit|revision|fingerprint|public|pub)( |$)|` +
		`(^| )(names?|namespaces?|files?|filename|path|dir|directory|url|uri|endpoint|host|address|ref|id|uid|uuid|` +
		`arn|env|var|type|kind|mode|method|provider|header|prefix|suffix|label|annotation|selector|audiences?|issuer|` +
		`version|image|ttl|timeout|user|username|sock|socket|stdin|policy|format|bundle|cert|certificate|crt|ca)$`)
	strongName = regexp.MustCompile(`(password|passwd|passphrase|token|api ?key|. pwd?|(^| )pass|` +
		`(client|api|app|jwt|shared|signing|session|hmac|oauth|consumer) ?secret)$`)
	weakName = regexp.MustCompile(`(secret|credentials?|creds|(^| )(auth|authorization|cookie|pat)|` +
		`(access|secret|private|license|encryption|signing|master|account|shared|auth|app|client) ?key)$|` +
		`(^| )(password|passwd|passphrase|token|api ?key) `)
	faintName = regexp.MustCompile(`(^| )(keys?|secrets?|tokens|passwords|credentials?|auth|sig|signature)( |$)`)
	// encoding matches the end of a name that says only how the value is written.
	encoding = regexp.MustCompile(`( (b|base|data|value|string|json|hex))+$`)
)

// hintOf returns what a name says about its value.
func hintOf(name string) hint {
	words := encoding.ReplaceAllString(wordsOf(name), "")
	isLabel := strings.Contains(name, "/") // such as example.com/inject-token
	isSwitch := switchName.MatchString(words)
	switch {
	case strongName.MatchString(words) && !isLabel && !isSwitch: // the last word decides, as in COMMIT_TOKEN
		return hintStrong
	case strongName.MatchString(words):
		return hintWeak
	case strings.HasSuffix(words, "secret id"): // a credential in Vault, and a name elsewhere
		return hintFaint
	case isSwitch, publicName.MatchString(words):
		return hintPublic
	case weakName.MatchString(words):
		return hintWeak
	case faintName.MatchString(words):
		return hintFaint
	}
	return hintNone
}

// mayNameCredential is a quick test that is true for each name whose hint is hintFaint or more.
func mayNameCredential(name string) bool {
	name = strings.ToLower(name)
	stems := []string{"pass", "pw", "token", "secret", "key", "cred", "auth", "cookie", "pat", "sig"}
	return slices.ContainsFunc(stems, func(stem string) bool { return strings.Contains(name, stem) })
}

// wordsOf returns the words of a name in lowercase, with spaces between them: "api token" for
// --api-token, API_TOKEN_2 and apiToken.
func wordsOf(name string) string {
	var words strings.Builder
	last := ' '
	for _, r := range name {
		startsWord := !unicode.IsLetter(last) || (unicode.IsLower(last) && unicode.IsUpper(r))
		last = r
		if !unicode.IsLetter(r) {
			continue
		}
		if startsWord && words.Len() > 0 {
			words.WriteByte(' ')
		}
		words.WriteRune(unicode.ToLower(r))
	}
	return words.String()
}

// isCredential reports whether a value is a credential because of its name.
func isCredential(name, value string) bool {
	return value != "" && mayNameCredential(name) && hintOf(name).isCredential(name, value)
}

// isCredential reports whether a value is a credential, if its name has this hint.
func (h hint) isCredential(name, value string) bool {
	if h < hintFaint || isPlaceholder(name, value) || isLocation(value) {
		return false
	}
	switch h {
	case hintFaint:
		return isRandom(value) || hexadecimal.MatchString(value)
	case hintWeak:
		return !isPlain(strings.TrimSpace(value))
	default:
		return true
	}
}

var (
	// placeholder matches a switch, a value that Gatehouse generates, and a reference to a variable.
	placeholder = regexp.MustCompile(`^(?:(?i:true|false|yes|no|on|off|0|1|none|null|nil|undefined|auto|enabled?|` +
		`disabled?|required|optional|gatehousex*|a+|redacted|\*+|<[\w -]+>|[|>][-+]?|\[\]|\{\})|` +
		`\$[A-Z_][A-Z_0-9]*|%[sqv])$|^\$?\{\{|\$\([\w.-]+\)|\$\{[\w.:-]+\}`)
	// location matches a path, the name of a file, and a URL. A credential inside a URL is found by its look.
	location = regexp.MustCompile(`^(~|\.{0,2})/[\w./@-]*$|^[A-Za-z]:\\|^[a-z][a-z0-9+]*://\S*$|` +
		`^[\w./-]+\.(key|pem|crt|p12|pfx|jks|json|ya?ml|toml|txt|conf|env|py|js|jar|sh)$`)
	hexadecimal = regexp.MustCompile(`^[[:xdigit:]][-[:xdigit:]]{23,}$`)
	// plain matches one word, a number, or a name such as kube-system/s3-credentials.
	plain = regexp.MustCompile(strings.ReplaceAll(`^([A-Za-z]+|\d{1,10}|PART([-_./, ]+PART)+\.?)$`,
		"PART", `([A-Za-z]+\d{0,5}[a-z]*|\d{1,10}[a-z]{0,2})`))
	randomAlphabet = regexp.MustCompile(`^[\w+/.~-]{20,}=*$`)
)

// isPlaceholder reports whether a value only stands for a credential, or says whether to use one.
// That includes a value that repeats its name, as in password=password.
func isPlaceholder(name, value string) bool {
	repeatsName := strings.EqualFold(value, name) || strings.HasSuffix(" "+wordsOf(name), " "+strings.ToLower(value))
	isRemoved := strings.TrimSpace(value) == "" || strings.Contains(value, mark)
	return isRemoved || repeatsName || placeholder.MatchString(value)
}

// isLocation reports whether a value is a path or a URL. Base64 can begin with a slash too.
func isLocation(value string) bool {
	return location.MatchString(value) && (strings.Contains(value, ".") || !isRandom(value))
}

// isPlain reports whether a value looks like a word, a number, a duration or the name of an object.
func isPlain(value string) bool {
	if _, err := time.ParseDuration(value); err == nil {
		return true
	}
	return plain.MatchString(value) && !isRandom(value) && !hexadecimal.MatchString(value)
}

// isRandom reports whether a value looks like a generated token. In such a value, uppercase letters,
// lowercase letters and digits alternate more often than in a name in camel case. A digest or a uid
// is not random in this sense, because its letters have only one case.
func isRandom(value string) bool {
	hasBothCases := strings.ContainsFunc(value, unicode.IsUpper) && strings.ContainsFunc(value, unicode.IsLower)
	if !hasBothCases || !randomAlphabet.MatchString(value) {
		return false
	}
	changes, last := 0, ' '
	for _, r := range value {
		startsWord := unicode.IsLower(last) && unicode.IsUpper(r)
		startsNumber := unicode.IsLetter(last) && unicode.IsDigit(r)
		endsNumber := unicode.IsDigit(last) && unicode.IsLetter(r)
		if startsWord || startsNumber || endsNumber {
			changes++
		}
		last = r
	}
	return 4*changes >= len(value)
}
