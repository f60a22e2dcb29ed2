package scaffold

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// Command returns a command for gatehouse.yaml, in which each credential is replaced by the
// placeholder for an environment variable. The remarks name these variables. environment has the
// variables of this process, as NAME=VALUE.
func Command(redactor secrets.Redactor, words, environment []string) (command, remarks []string) {
	values := map[string]string{}
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		values[name] = value
	}
	command = redactor.ReplaceInArguments(words, func(flag, credential string) string {
		variable, source := variableWith(values, credential), "which has it now"
		if variable == "" {
			variable, source = newVariable(values, flag), "which you must set"
			values[variable] = credential
		}
		isOfVariable := func(remark string) bool { return strings.Contains(remark, " "+variable+",") }
		if !slices.ContainsFunc(remarks, isOfVariable) {
			remarks = append(remarks, fmt.Sprintf("left %s out of run.command: it comes from the environment "+
				"variable %s, %s", describeCredential(flag), variable, source))
		}
		return config.Reference(variable)
	})
	return command, remarks
}

func describeCredential(flag string) string {
	if flag == "" {
		return "a credential"
	}
	return "the value of " + flag
}

var notInVariables = regexp.MustCompile(`^[\W\d_]+|\W+`)

// variableWith returns the variable whose value is a credential, or "". A variable that is not a
// credential itself has that value only by chance, as with USER and the password "postgres".
func variableWith(values map[string]string, credential string) string {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		hasValue := values[name] == credential && !notInVariables.MatchString(name)
		if hasValue && slices.Contains(secrets.InVariables(name+"="+credential), credential) {
			return name
		}
	}
	return ""
}

// newVariable returns a name for the value of a flag that no variable has yet, such as
// WEBHOOK_API_TOKEN for --api-token. With the prefix, it does not hide a variable that the program reads.
func newVariable(values map[string]string, flag string) string {
	words := strings.Trim(notInVariables.ReplaceAllString(flag, "_"), "_")
	wanted := "WEBHOOK_" + strings.ToUpper(cmp.Or(words, "credential"))
	name := wanted
	for i := 2; values[name] != ""; i++ {
		name = fmt.Sprint(wanted, "_", i)
	}
	return name
}
