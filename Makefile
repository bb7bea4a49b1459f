# What can be done here. Every target says what it does and how long it took.
# Variables of the development cluster: hack/README.md.

SHELL := bash
# Outside the work tree, so that a new checkout finds its dependencies built.
export CARGO_TARGET_DIR := $(or $(CARGO_TARGET_DIR),$(shell hack/target))

.PHONY: help demo screenshots demo-down test test-fast test-system test-full test-kubernetes dev-up dev-down dev-status crds references docs chart image release e2e frameworks soak fuzz lint advisories bench

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 17

demo: ## show retries and replays, with Kubernetes and RabbitMQ on this machine (BROKER=kafka: an incident on Kafka)
	@hack/demo $(if $(filter command line,$(origin BROKER)),--broker "$(BROKER)")

screenshots: demo ## make the pictures of the console in docs/images
	@hack/demo screenshots

demo-down: ## delete what the demo has created, and stop what it has started
	@hack/demo down

test: ## run the unit tests, and the main tests on RabbitMQ, Kafka, SQS, NATS and Kubernetes
	@hack/test main

test-fast: ## run lint and the tests that need neither cluster nor broker
	@hack/test fast

test-system: ## run the second stage of CI: further features, failures and threats, simulations, the chart, the demo, the packages
	@hack/test system

test-full: ## run lint and all tests (LONG=1 adds hours of long series, optimised binaries and the newest Kubernetes)
	@$(if $(LONG),REDRIVE_TEST_LONG=$(LONG)) hack/test full

test-kubernetes: ## run the tests of admission, approvals and the chart on another Kubernetes (VERSION=1.33)
	@hack/test kubernetes $(VERSION)

dev-up: ## start the development cluster: Kubernetes and two versions of RabbitMQ
	@hack/dev up

dev-down: ## stop the development cluster, and keep its data
	@hack/dev down

dev-status: ## show the parts of the development cluster, with addresses and logs
	@hack/dev status

crds: ## generate crds/ from the types
	@hack/step "writing crds/" env UPDATE_CRDS=1 hack/cargo test --quiet --test fast crds::

references: ## generate the reference pages in docs/reference
	@hack/step "writing docs/reference" env UPDATE_EXPECT=1 hack/cargo test --quiet --test fast references::

docs: ## build the manual as a site with search in target/site
	@hack/step "building the site" hack/docs

chart: ## generate the parts of charts/redrive: copies of crds/ and admission/, the table of values
	@hack/step "writing charts/redrive" env UPDATE_EXPECT=1 hack/cargo test --quiet --test fast chart::

image: ## build the image for amd64 and arm64 as an OCI layout, and its SBOM
	@hack/step "making the image" hack/image

release: ## build all packages of this version in dist/; fails if TAG=v0.1.0 names another version
	@hack/step "making the packages" hack/release $(if $(TAG),--tag $(TAG)) $(if $(MACOS_BINARY),--macos-binary $(MACOS_BINARY))

e2e: ## test the chart with the built image on the development cluster
	@hack/e2e

frameworks: ## test all client frameworks; make test-full runs only those of Python and JavaScript
	@hack/frameworks

soak: ## test random edits, damage, cut writes and killed nodes while messages flow (SEED=7 STEPS=500)
	@hack/soak $(SEED) $(STEPS)

fuzz: ## fuzz the parsers for an hour
	@hack/fuzz

lint: ## check formatting, clippy, dependencies, shell scripts, workflows, Python and JavaScript
	@hack/lint

advisories: ## check the dependencies for known vulnerabilities (needs the advisory database)
	@hack/step "asking the advisory database" "$$(hack/tools cargo-deny)" check advisories

bench: ## measure the figures of docs/reference/benchmarks.md
	@hack/bench
