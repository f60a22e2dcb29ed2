package stacktrace

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// javaLibraries returns the packages of libraries for the JVM. An organization that also publishes
// webhooks, such as org.apache, must not be listed as a whole.
func javaLibraries() []string {
	return []string{
		// languages
		"java", "javax", "jakarta", "jdk", "sun", "com.sun", "kotlin", "kotlinx", "scala",
		// Kubernetes
		"io.fabric8.kubernetes", "io.fabric8.openshift", "io.fabric8.zjsonpatch", "io.kubernetes.client",
		"io.javaoperatorsdk.operator.api", "io.javaoperatorsdk.operator.processing",
		"io.javaoperatorsdk.webhook.admission", "io.javaoperatorsdk.webhook.clone",
		"io.javaoperatorsdk.webhook.conversion",
		// servers and clients
		"io.helidon", "io.ktor", "io.micronaut", "io.netty", "io.quarkus", "io.reactivex", "io.smallrye",
		"io.undertow", "io.vertx", "okhttp3", "org.apache.catalina", "org.apache.coyote", "org.apache.hc",
		"org.apache.http", "org.apache.tomcat", "org.eclipse.jetty", "org.glassfish", "org.jboss",
		"org.springframework", "reactor",
		// data and utilities
		"ch.qos.logback", "com.fasterxml", "com.flipkart.zjsonpatch", "com.google.common", "com.google.gson",
		"com.google.protobuf", "io.micrometer", "org.apache.commons", "org.apache.logging", "org.hibernate",
		"org.slf4j", "org.snakeyaml", "org.yaml", "tools.jackson",
	}
}

// javaFrame matches a frame of the JVM. Unlike one of Node.js, it has no space before its place.
var javaFrame = regexp.MustCompile(`(?m)^\s+at [^\s(]+\(([^:()\n]+\.\w+:\d+|Unknown Source|Native Method)\)`)

func (s section) isJava() bool { return javaFrame.MatchString(s.frames) }

// omission matches the lines that stand for frames, such as "... 12 more".
const omission = `(?:[ \t]*\.\.\. .*\n)*`

// These match the output before a section that continues a stack trace of Java.
var (
	// causedBy begins the cause of the exception.
	causedBy = regexp.MustCompile(`^` + omission + `Caused by: `)
	// original is the text that Reactor inserts after the first frame. All frames then follow.
	original = regexp.MustCompile(`^(\s+Suppressed: |Error has been observed)(?s:.*)(?i:Stack Trace):\n$`)
	// callers begins more outer frames, or the exception that wraps this one.
	callers = regexp.MustCompile(`^` + omission + `($|Wrapped by: )`)
	// suppressed begins another exception, which occurred during the cleanup, or its cause.
	suppressed = regexp.MustCompile(`^` + omission + `[ \t]+(Suppressed|Caused by): `)
)

// continuations returns the number of sections that continue the stack trace of the first one.
func continuations(sections []section) (count int) {
	if !sections[0].isJava() {
		return 0
	}
	for _, s := range sections[1:] {
		matches := func(kind *regexp.Regexp) bool { return kind.MatchString(s.before) }
		if !slices.ContainsFunc([]*regexp.Regexp{causedBy, original, callers, suppressed}, matches) {
			break
		}
		count++
	}
	return count
}

// javaTrace returns the stack trace of an exception with its causes. The root cause is its innermost
// part.
func javaTrace(chain []section) Trace {
	text, exception := messageIn(chain[0].before)+chain[0].frames, javaExceptionIn(chain[0].before)
	inner, outer := chain[0].frames, "" // the frames of the deepest cause so far, and of its wrappers
	for _, s := range chain[1:] {
		text += s.before + s.frames
		switch {
		case causedBy.MatchString(s.before):
			exception, inner, outer = javaExceptionIn(s.before), s.frames, inner+outer
		case original.MatchString(s.before):
			inner = s.frames
		case callers.MatchString(s.before):
			inner += s.frames
		}
	}
	frames := section{frames: inner + outer}.outermostFirst()
	t := newTrace(text, frames)
	t.exception, t.place = exception, cmp.Or(javaPlace(frames), t.place)
	return t
}

// organization matches the start of a frame's package that says who has written it. Some domains
// host many projects.
var organization = regexp.MustCompile(`at (?:\S*/)?((?:org\.apache|org\.eclipse|com\.google|\w+\.github)\.\w+|` +
	`[a-z]\w*(?:\.[a-z]\w*)?)\.`)

// javaPlace returns the innermost line outside of javaLibraries, or "". That may still be in a library,
// in which different bugs can end. So it adds the innermost line of each other organization.
func javaPlace(outermostFirst []string) string {
	var places []string
	seen := sets.New[string]()
	for _, found := range slices.Backward(outermostFirst) {
		author, lines := "", placesIn(found)
		if match := organization.FindStringSubmatch(found); match != nil {
			author = match[1]
		}
		if len(lines) > 0 && !isInLibrary(found) && !seen.Has(author) {
			places = append(places, lines[0].String())
			seen.Insert(author)
		}
	}
	return strings.Join(places, " from ")
}

// javaException matches the class of an exception, and the first line of its message. Its name is
// less certain after the prefix of a logger.
var javaException = regexp.MustCompile(`(?:^|Caused by: )(` + javaClass + `(?:: .*)?)$|` +
	`[ "](` + javaClass + `(?:Exception|Error)(?:: .*)?)$`)

const javaClass = `(?:[a-z]\w*\.)+[A-Z][\w$]*`

// beforeStackField matches a line of a JSON log up to the value that has the stack trace.
var beforeStackField = regexp.MustCompile(`(?i)^\{.*"[\w.]*(stack|exception)\w*": ?"`)

// javaExceptionIn returns the exception in the output before its frames.
func javaExceptionIn(before string) string {
	const maxLines = 20 // of its message
	lines := strings.Split(strings.TrimSpace(process.End(before)), "\n")
	for _, line := range slices.Backward(lines[max(len(lines)-maxLines, 0):]) {
		line = strings.TrimSpace(beforeStackField.ReplaceAllString(line, ""))
		if match := javaException.FindStringSubmatch(line); match != nil {
			return cmp.Or(match[1], match[2])
		}
	}
	return lastLine(before)
}
