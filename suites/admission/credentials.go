package admission

import (
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// credentialsOf returns the credentials with which a run reaches an existing cluster. A server or a
// proxy can repeat them in an error.
func credentialsOf(options target.Options) []string {
	if options.Name != target.Kubeconfig {
		return nil
	}
	existing, err := target.LoadKubeconfig(options)
	if err != nil { // the run reports it
		return nil
	}
	config := existing.Config
	credentials := []string{config.BearerToken, config.Password, string(config.KeyData)}
	credentials = append(credentials, secrets.InArguments([]string{config.Host})...)
	if plugin := config.ExecProvider; plugin != nil {
		credentials = append(credentials, secrets.InArguments(plugin.Args)...)
		for _, variable := range plugin.Env {
			credentials = append(credentials, secrets.InVariables(variable.Name+"="+variable.Value)...)
		}
	}
	if provider := config.AuthProvider; provider != nil {
		for name, value := range provider.Config {
			credentials = append(credentials, secrets.InVariables(name+"="+value)...)
		}
	}
	return credentials
}
