package project

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// ServerID returns the name that keeps the reports of the program apart from those of other webhook
// servers: the host that API servers call, followed by the workload if the user has chosen one. Call
// it before the program starts, which may change its webhooks.
func (p *Project) ServerID() string {
	run := p.Config.Run
	if run == nil {
		return cmp.Or(p.calledHost(), p.Config.URL)
	}
	return path.Join(cmp.Or(p.calledHost(), p.nameOfProgram()), run.Workload)
}

// calledHost returns the host of the first webhook that the program serves, or "" if the manifests
// have none. Any program can have a loopback address, so the webhook configuration stands for that.
func (p *Project) calledHost() string {
	served := p.Served()
	if len(served) == 0 {
		return ""
	}
	h := served[0]
	if p.Manifests.ServerWorkload() != nil {
		h = served[max(slices.IndexFunc(served, p.Manifests.LeadsToServer), 0)]
	}
	if host := h.ServerName(); host != "" && !installation.IsLoopback(host) {
		return host
	}
	return h.Configuration
}

// nameOfProgram identifies a program that registers its own webhooks: by the host of its Service, or
// else by its workload or its executable.
func (p *Project) nameOfProgram() string {
	w := p.Manifests.ServerWorkload()
	if w == nil {
		return filepath.Base(p.Manifests.Program)
	}
	if services := p.Manifests.ServicesOf(w); len(services) > 0 {
		return installation.ServiceHost(services[0].Name, w.Namespace)
	}
	return w.Name + "." + w.Namespace
}
