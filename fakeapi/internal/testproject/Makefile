OUT ?= out

.PHONY: test-webhook
test-webhook: ## Test the webhooks. Writes Ginkgo's ginkgo.xml, and the junit.xml and other reports of Gatehouse, to OUT.
	REPORTS="$(abspath $(OUT))" go test -v -vet=off -count=1 ./internal/webhook/... -ginkgo.junit-report="$(abspath $(OUT))/ginkgo.xml"
