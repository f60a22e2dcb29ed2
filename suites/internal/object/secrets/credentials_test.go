package secrets

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// All credentials in this file are made up. Those with a well-known form are put together, so that
// scanners do not report them.
var (
	madeUpJWT = "ey" + "JhbGciOiJub25lIn0.bWFkZS11cC1jbGFpbXM.bWFkZS11cA"
	pemBegin  = "-----BEGIN EC " + "PRIVATE KEY-----"
	pemEnd    = "-----END EC " + "PRIVATE KEY-----"
	pemLine   = encode("this is a made-up key, and it has no mathematics")
)

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func TestCredentialsInVariables(t *testing.T) {
	for variable, want := range map[string]string{
		"REGISTRY_TOKEN=madeUp8Qw2":                     "madeUp8Qw2",
		"PGPASSWORD=swordfish":                          "swordfish",
		"MYSQL_PWD=abc":                                 "abc",
		"COMMIT_TOKEN=sesame":                           "sesame",
		"NO_REPLY_PASSWORD=hunter2":                     "hunter2",
		"DB_PW=sesame":                                  "sesame",
		"SECRET_ID=3f2a9c1e-7b4d-4e8a-9c55-0d1e":        "3f2a9c1e-7b4d-4e8a-9c55-0d1e",
		"DB=Server=db;Uid=a;Pwd=sesame;":                "sesame",
		"DB=postgres://shop:9open/sesame@db/shop":       "9open/sesame",
		"DB_PASS=1234":                                  "1234",
		"apiKey=open sesame":                            "open sesame",
		"OIDC_CLIENT_SECRET_B64=sesame":                 "sesame",
		"WEBHOOK_SECRET=hunter2":                        "hunter2",
		"API_TOKEN_PROD=hunter2":                        "hunter2",
		"AWS_SECRET_ACCESS_KEY=/k3Jd9Xa2Qp7Lm4Zt8Vb1Nc": "/k3Jd9Xa2Qp7Lm4Zt8Vb1Nc",
		"MAIL_KEY=0123456789abcdef0123456789abcdef":     "0123456789abcdef0123456789abcdef",
		"ANYTHING=k3Jd9Xa2Qp7Lm4Zt8Vb1Nc":               "k3Jd9Xa2Qp7Lm4Zt8Vb1Nc",
		"DATABASE_URL=postgres://shop:sesame@db/shop":   "sesame",
		"HTTPS_PROXY=http://me:se%40same@proxy:3128":    "se@same",
		"JAVA_OPTS=-Xmx1g -Ddb.password=sesame -Da=b":   "sesame",
		"BASIC_AUTH=me:open-sesame":                     "open-sesame",
		"SETTINGS=" + encode("password: sesame\n"):      "sesame",
	} {
		r := Redactor{}.WithCredentials(InVariables(variable)...)
		for _, text := range []string{want, encode("user:" + want + " and more")} {
			if got := r.Text("got " + text + "!"); got != "got [redacted]!" {
				t.Errorf("%s: %s", variable, got)
			}
		}
	}
}

func TestOrdinarySettingsStay(t *testing.T) {
	const sha = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b"
	for _, line := range []string{
		"PWD=/home/runner/work OLDPWD=/ PATH=/usr/bin:/bin USER=runner CI=true GITHUB_SHA=" + sha,
		"SSH_AUTH_SOCK=/tmp/ssh-Xk3jD9aQ2pLm/agent.1 TMPDIR=/tmp/Xk3jD9aQ2pLm4Zt8Vb1Nc GIT_AUTHOR_NAME=jane2",
		"RUN=123e4567-e89b-42d3-a456-426614174000 IMAGE=registry.example/auth:v1@sha256:" + sha + " COMMIT=" + sha,
		"TOKEN_URL=https://login.example/token MAX_TOKENS=4096 TOKEN_TTL=1h30m CACHE_KEY=linux-go-1.26 BYPASS=all",
		"ID_TOKEN_REQUEST_URL=https://a.example/b?api-version=2.0 JOB=BuildAndTestWebhookServerV2 PASSWORD=",
		"manager --leader-elect --cert-key=tls.key --secret-name=webhook-cert --tls-secret kube-system/s3-credentials",
		"--token-file=token --token=/var/run/secrets/token --key ./key --password=$(PASSWORD) --token=${env:TOKEN}",
		"--use-token serve --auth=oidc --auth-mode=oauth2 --token --verbose --require-password=yes --token=false",
		"--key=key1 --secret-key=access-key --label-key=example.com/team --chart=oci://chart:v1@sha256:" + sha,
		"--repository=ssh://git@example.com:22/a@b --upstream=https://token-service:8443/ --password-from-env=DB",
	} {
		words := strings.Fields(line)
		if found := append(InArguments(words), InVariables(words...)...); found != nil {
			t.Errorf("%s: found %q", line, found)
		}
		if got := NewRedactor[any]().Arguments(words); !slices.Equal(got, words) {
			t.Errorf("got %s, want %s", got, words)
		}
	}
}

func TestArguments(t *testing.T) {
	// Each credential is between « and ».
	for _, line := range []string{
		"hook --api-token=«x» --port=1", "hook --password «a,b=c» serve", "env DB_PASSWORD=«test» python3 test/a.py test",
		"hook -Ddb.password=«sesame»", "hook «k3Jd9Xa2Qp7Lm4Zt8Vb1Nc==»", "hook --set=db.password=«sesame»,a=b",
		"hook --to=https://me:«sesame»@example.com/a?b=c&access_token=«sesame2»&d=e",
		"hook --token=«sesame7» --same=«sesame7»",
	} {
		words := strings.Fields(strings.NewReplacer("«", "", "»", "").Replace(line))
		r := Redactor{}.WithCredentials(InArguments(words)...)
		got := r.ReplaceInArguments(words, func(_, credential string) string { return "«" + credential + "»" })
		if !slices.Equal(got, strings.Fields(line)) {
			t.Errorf("got %s, want %s", got, line)
		}
	}
}

// TestUnknownCredentials has texts whose credentials are in no input of the run.
func TestUnknownCredentials(t *testing.T) {
	r := NewRedactor[any]()
	for format, value := range map[string]string{
		"token %s is old":                                      madeUpJWT,
		`"a\n%s"`:                                              "gh" + "p_madeUpmadeUpmadeUp12",
		"with %s.":                                             "AK" + "IAMADEUPMADEUP1234",
		"Authorization: Bearer %s\n":                           "madeUp8Qw2",
		"Authorization: Basic %s\n":                            encode("me:sesame"),
		pemBegin + "%s" + pemEnd + "\nnext":                    "\n" + pemLine + "\nAB==\n",
		pemBegin + "%s\ncut here":                              `\n` + pemLine + `\n` + pemLine[:20],
		"dial redis://:%s@cache:6379/0: refused":               "se@same",
		"dial amqp://me:%s@queue/a":                            "se/same",
		"clone https://%s@example.com/a":                       "0a1b2c3d4e5f6a7b8c9d",
		"open me:%s@tcp(db)/shop":                              "sesame",
		"GET /a?b=c&token=%s&d=e":                              "sesame",
		"Server=db;Password=%s;Pooling=true":                   "sesame",
		`{"password":"%s","user":"me"}`:                        `open \"sesame\"`,
		`"{\"password\": \"%s\", \"user\": \"me\"}"`:           "open sesame",
		"settings: {'api_key': '%s', 'user': 'me'}":            "sesame",
		"{User:me Password:%s Port:1}":                         "hunter2",
		"db:\n  password: %s\n  user: me":                      "sesame",
		"{user: me, password: %s}":                             "sesame",
		"[db]\npassword = %s\n":                                "sesame",
		"<password>%s</password>":                              "sesame",
		`[{"name":"API_TOKEN","value":"%s"}]`:                  "sesame",
		"- name: API_TOKEN\n  value: %s\n":                     "sesame",
		"['hook', '--token', '%s']":                            "sesame",
		"args:\n- --token\n- %s\n- --port":                     "sesame",
		"running hook --token %s --port 1":                     "hunter2",
		"machine example.com login me password %s\nmachine ab": "sesame",
	} {
		text, want := fmt.Sprintf(format, value), fmt.Sprintf(format, mark)
		if got := r.Text(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := r.Text(want); got != want {
			t.Errorf("the second redaction gives %q, want %q", got, want)
		}
		if got := r.Text("patch " + encode(text)); got != "patch "+mark {
			t.Errorf("%q in base64: got %q", text, got)
		}
	}
}

func TestEvidenceStays(t *testing.T) {
	r := Redactor{}.WithCredentials(InVariables("DB_PASSWORD=test")...)
	for _, text := range []string{
		`File "/src/test/hook.py", line 3, in latest_tests`,
		"connect(user=user, password=password, token=settings.token, api_key=read_key())",
		`token = os.environ["TOKEN"]`, `if password == "": token := next()`,
		"invalid token: expired", `failed to get secret: secrets "webhook-cert" not found`,
		"spec.password: Required value", `spec.auth.token: Invalid value: "a"`, "secret: kube-system/k8s-tls",
		"E0105 token_controller.go:123] Bearer authentication and Basic authentication failed",
		`headers = {"Authorization": "Bearer " + token}`, "token: ${{ secrets.TOKEN }}", "login --password-stdin <<< $A",
		"auth.go:12 +0x1d", "the flag --token is required", "enter a password:\" and more",
		"image: registry.example/vault-token:1a2b3c4d5e", "checksum/secret: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b",
		`{"key":"key1","automountServiceAccountToken":false,"secretName":"tls2","password":"","token":"gatehouse"}`,
		`{"uid":"123e4567-e89b-42d3-a456-426614174000","token":12345}`,
		"-----BEGIN CERTIFICATE-----\n" + pemLine + "\n-----END CERTIFICATE-----",
	} {
		if got := r.Text(text); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
}

func TestCredentialsInsideSecrets(t *testing.T) {
	const value = "sesame42"
	for _, content := range []string{
		"postgres://shop:" + value + "@db.example/shop",
		`{"auths":{"registry.example":{"auth":"` + encode("me:"+value) + `"}}}`,
		"users:\n- name: me\n  user:\n    token: " + value + "\n",
		"users:\n- user: {client-key-data: " + encode(pemBegin+"\n"+value+"\n"+pemEnd) + "}",
		"[default]\naws_secret_access_key = " + value,
		`{"password": "sesame\u00342"}`,
	} {
		for field, text := range map[string]string{"stringData": content, "data": encode(content)} {
			r := NewRedactor(map[string]any{"kind": "Secret", field: map[string]any{"a": text}})
			if got := r.Text("shop cannot use " + value); got != "shop cannot use "+mark {
				t.Errorf("%s has %q: got %s", field, content, got)
			}
		}
	}
}

func TestCredentialsInObjects(t *testing.T) {
	type object = map[string]any
	pod := func(first, second, third string) object {
		return object{
			"image": "postgres:16", "key": "key1", "secret": "webhook-cert", "password": third,
			"args": []any{"--token", first, "--port", "8443"},
			"env":  []any{object{"name": "PASSWORD", "value": second}, object{"name": "USER", "value": "postgres"}},
		}
	}
	written, want := pod("sesame", "postgres", "Abc"), pod(mark, mark, mark)
	r := NewRedactor(written)
	if got := r.Object(written, nil); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := r.Text("sesame, postgres, Abc, 8443"); got != "[redacted], [redacted], [redacted], 8443" {
		t.Errorf("got %s", got)
	}
	const patch = `[{"op":"add","path":"/spec/apiToken","value":"%s"},{"op":"add","path":"/spec/mode","value":"fast"}]`
	review := func(token string) string { return `{"response":{"patch":"` + encode(fmt.Sprintf(patch, token)) + `"}}` }
	if got := r.Body(review("unknown"), false); got != review(mark) {
		t.Errorf("got %s, want %s", got, review(mark))
	}
}

func TestObjectStaysReadableInAJob(t *testing.T) {
	written := map[string]any{"app": "postgres", "image": "postgres:16"}
	r := NewRedactor(written).WithCredentials(InVariables("POSTGRES_PASSWORD=postgres")...)
	if got := r.Object(written, nil); !reflect.DeepEqual(got, written) {
		t.Errorf("got %v", got)
	}
}

func TestKeysDoNotDependOnVariables(t *testing.T) {
	r := redactorOf("Sesame").WithCredentials(InVariables("A_PASSWORD=Widget", "B_PASSWORD=create", "TOKEN=madeUp8Qw2")...)
	for part, want := range map[string]string{
		"Widget": "Widget", "create": "create", "labels.madeUp8Qw2": "labels." + mark, "labels.Sesame": "labels." + mark,
	} {
		if got := r.Key(part); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOnlyWholeDoesNotConfirmGuesses(t *testing.T) {
	token := strings.Repeat("madeUp8Qw2", 8)
	r := Redactor{}.WithCredentials(token).OnlyWhole()
	for text, want := range map[string]string{token: mark, "madeU...": "madeU...", token[:70]: token[:70]} {
		if got := r.Text(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestRandomCredentials passes random values in each way, and prints them alone in each form.
func TestRandomCredentials(t *testing.T) {
	const alphabet = `abcdefXYZ0123456789-_.+/=:@#%&!*,; "'\`
	random := rand.New(rand.NewPCG(2, 2))
	for range 500 {
		value := "Qz"
		for range 1 + random.IntN(30) {
			value += string(alphabet[random.IntN(len(alphabet))])
		}
		value += "W"
		inJSON, _ := json.Marshal(map[string]string{"password": value})
		address := url.URL{Scheme: "postgres", User: url.UserPassword("me", value), Host: "db"}
		for way, r := range map[string]Redactor{
			"variable":  Redactor{}.WithCredentials(InVariables("API_TOKEN=" + value)...),
			"flag":      Redactor{}.WithCredentials(InArguments([]string{"--password=" + value})...),
			"next word": Redactor{}.WithCredentials(InArguments([]string{"--password", value})...),
			"container": NewRedactor(map[string]any{"name": "API_TOKEN", "value": value}),
			"URL":       redactorOf(address.String()),
			"settings":  redactorOf(string(inJSON)),
		} {
			for _, text := range []string{value, strconv.Quote(value), url.QueryEscape(value), encode(value)} {
				if got := r.Text("got " + text + "!"); strings.ReplaceAll(got, `"`, "") != "got [redacted]!" {
					t.Fatalf("%q in a %s: %s", value, way, got)
				}
			}
		}
	}
}

// TestRandomTexts checks that no text breaks the search, and that the arguments can be put together again.
func TestRandomTexts(t *testing.T) {
	parts := strings.Split(`token|--password|value|=|:|: | |"|'|\|,|<|>|</|://|@|/|a1b2|Bearer |{|}|- |ä|`+"\n|\xff", "|")
	r, random := NewRedactor[any](), rand.New(rand.NewPCG(3, 3))
	for range 20000 {
		var text string
		for range random.IntN(12) {
			text += parts[random.IntN(len(parts))]
		}
		got := r.ReplaceInArguments([]string{text}, func(_, credential string) string { return credential })
		if got[0] != text {
			t.Fatalf("got %q, want %q", got[0], text)
		}
	}
}

// BenchmarkLog redacts the log of a program in a job with many variables.
func BenchmarkLog(b *testing.B) {
	var variables []string
	for i := range 500 {
		variables = append(variables, fmt.Sprintf("SETTING_%d=/opt/tool/%[1]d", i))
		if i%10 == 0 {
			variables = append(variables, fmt.Sprintf("TOKEN_%d=madeUp%[1]dQw2", i))
		}
	}
	log := strings.Repeat(`{"level":"info","logger":"admission","msg":"validating","path":"/validate-apps-v1",`+
		`"requestID":"123e4567-e89b-42d3-a456-426614174000","namespace":"gatehouse","kind":"ConfigMap"}`+"\n", 100)
	b.Run("variables", func(b *testing.B) {
		for b.Loop() {
			Redactor{}.WithCredentials(InVariables(variables...)...)
		}
	})
	b.Run("text", func(b *testing.B) {
		r := Redactor{}.WithCredentials(InVariables(variables...)...)
		b.SetBytes(int64(len(log)))
		for b.Loop() {
			r.Text(log)
		}
	})
}
