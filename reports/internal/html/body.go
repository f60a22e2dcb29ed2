package html

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// The maximum characters of a body on the page, and the maximum bytes of a string within it.
const (
	bodyLimit   = 64 << 10
	stringLimit = 200
)

// prettyBody returns a body for people to read. JSON is indented and shortened (see readable), and
// the end of a very long body is cut off. report.json contains the full body.
func prettyBody(body string) string {
	var value any
	if json.Unmarshal([]byte(body), &value) == nil {
		if data, err := json.MarshalIndent(readable(value), "", "  "); err == nil {
			body = string(data)
		}
	}
	return reports.ShortenWithCount(strings.TrimRight(layout.Clean(body), "\n"), bodyLimit)
}

// readable returns the value without managed fields, with long strings such as a caBundle
// shortened, and with the patch of a webhook's response decoded.
func readable(value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, field := range v {
			entries, _ := field.([]any)
			switch patch := decodedPatch(v, key); {
			case patch != nil:
				out["patch (decoded)"] = readable(patch)
			case key == "managedFields" && len(entries) > 0:
				out[key] = reports.Count(len(entries), "entry")
			default:
				out[key] = readable(field)
			}
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = readable(item)
		}
		return out
	case string:
		if len(v) > stringLimit {
			return fmt.Sprintf("%s (%d bytes)", layout.Cut(v, stringLimit), len(v))
		}
	}
	return value
}

// decodedPatch returns the decoded patch if key is the patch field of an AdmissionReview response,
// and nil otherwise.
func decodedPatch(response map[string]any, key string) any {
	text, _ := response[key].(string)
	_, answered := response["allowed"]
	if key != "patch" || !answered {
		return nil
	}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	var patch any
	if json.Unmarshal(data, &patch) != nil {
		return nil
	}
	return patch
}
