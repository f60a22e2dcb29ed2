// Package capture runs the webhook under test and records how it behaves.
//
// [Collect] starts an API server and the webhook's server, makes every request that the webhook's
// rules match, and sends the resulting reviews to the webhook, unchanged and with changes. The
// result is the [Evidence]. Start reading at runStages: each stage is a function that returns its
// part of the evidence.
package capture

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/lint"
)

// Collect runs the webhook and records how it behaves. The evidence returned with an error is
// incomplete.
func Collect(ctx context.Context, in Input) (*Evidence, error) {
	e := &Evidence{
		Target: reports.TargetInfo{Name: in.TargetName}, StartedAt: time.Now(), Manifests: in.Manifests,
		Memory: Memory{NotMeasured: "the check has not reached this measurement"},
	}
	e.Lint = lint.Check(e.Manifests, e.StartedAt)
	env := &testEnv{matcher: matcher{}}
	err := runStages(ctx, in, env, e)
	if err != nil && ctx.Err() == nil && e.Shutdown == (Shutdown{}) {
		err = env.addServerOutput(err) // before close, which ends the process
	}
	return e, errors.Join(err, env.close())
}

func runStages(ctx context.Context, in Input, env *testEnv, e *Evidence) error {
	var requests requestsResult
	isStopped := false // the webhook's process was asked to end
	for _, stage := range []struct {
		name string
		run  func() error
	}{
		{"starting " + in.TargetName, func() (err error) {
			e.Target, err = env.startAPIServer(ctx, in)
			return err
		}},
		{"starting the webhook server", func() (err error) {
			e.Certificates, err = env.startWebhook(ctx, in)
			return err
		}},
		{"making the requests that the webhook's rules match", func() error {
			var err error
			requests, err = makeRequests(ctx, env, in)
			e.Matches, e.Unmatched, e.FailedRequests = requests.matches, requests.unmatched, requests.failed
			e.InvalidSamples, e.ResendErrors = requests.invalid, requests.resendErrors
			e.addRejections(requests.rejections...)
			return err
		}},
		{"sending the reviews for new objects to the webhook", func() error {
			result, err := sendReviews(ctx, env, in.Manifests, requests, func(creates reviewsResult) {
				e.Calls, e.InvalidPatches = creates.calls, creates.invalidPatches
				in.Progress("sending the reviews for existing objects", e)
			})
			e.Calls, e.InvalidPatches, e.Bypasses = result.calls, result.invalidPatches, result.bypasses
			e.ChangedFiles, e.ChangedFilesKnown = result.changedFiles, env.server.Dir != ""
			return err
		}},
		{"creating the samples with the webhook registered", func() error {
			result, err := createSamples(ctx, env, in, availableWebhooks(e), e.Calls)
			e.Samples, e.TableResults, e.CreateTimes = result.samples, result.tables, result.times
			e.addRejections(result.rejections...)
			e.APIRequests, e.APIRequestsKnown = env.proxy.Requests(), in.startsWebhook()
			return err
		}},
		{"measuring response times and memory", func() error {
			e.Loads, e.Memory = measure(ctx, env, in, e.Calls)
			e.Calls = append(e.Calls, sendBursts(ctx, env, e.Calls)...)
			return nil
		}},
		{"sending malformed requests", func() error {
			e.MalformedCalls = sendMalformed(ctx, env, in.Manifests.Webhooks, e.Calls)
			e.UnregisteredPaths = findUnregistered(ctx, env, in.Manifests)
			return nil
		}},
		{"changing the objects in samples.setup", func() error {
			calls, err := changeSetup(ctx, env, in, requests.objects[usual], e.Calls)
			e.Calls, e.Omitted = append(e.Calls, calls...), env.omitted
			if err != nil {
				return err
			}
			invalid, err := findRemovedFields(ctx, env.api, calls)
			e.InvalidPatches = append(e.InvalidPatches, invalid...)
			return err
		}},
		{"replacing the certificate and stopping the webhook", func() (err error) {
			if e.Rotation, err = rotateCertificate(ctx, env, in, e); err != nil {
				return err
			}
			e.Shutdown, isStopped = shutDown(ctx, env, e), true
			outages, rejections, err := simulateOutages(ctx, env, in, e.Calls)
			e.Outages = outages
			e.addRejections(rejections...)
			return err
		}},
		{"starting the webhook again", func() (err error) {
			if e.Restart, err = restart(ctx, env, in, e); err != nil {
				return err
			}
			return deleteNamespaces(ctx, env, e.Calls)
		}},
	} {
		hasEnded := len(e.Loads) > 0 && env.server.ExitError() != nil
		if hasEnded && !isStopped { // the rules report the request that ended the process
			e.Rotation.NotTested, e.Shutdown.NotTested = processEnded, processEnded
			return nil
		}
		in.Progress(stage.name, e)
		err := stage.run()
		if ctx.Err() != nil {
			return fmt.Errorf("%s: %w", stage.name, context.Cause(ctx))
		}
		if err != nil && env.server == nil && env.isFault(err) {
			e.APIRequests, e.APIRequestsKnown, e.StartError = env.proxy.Requests(), true, err
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: %w", stage.name, err)
		}
	}
	return nil
}
