# The findings and gaps that Gatehouse accepts. An entry may have a reason, and a date: expires: 2030-12-31.
- key: case test/admission/crash/answers-deployment-create-metadata-labels
  reason: 'steps[0].expect: the webhook replicas.example.com gives no valid response: the status is 500, not 200: "Internal Server Error"'
  origin: [gatehouse webhook, case test/admission/crash/answers-deployment-create-metadata-labels in test/admission/crash.yaml]
- key: contract.answers replicas.example.com apply apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com create apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com create-by-administrator apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com create-by-controller apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com create-by-user apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com create-real apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com finalize apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
- key: contract.answers replicas.example.com update-annotation apps/v1 Deployment
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
  origin: [gatehouse webhook, webhook replicas.example.com (validating) in manifests.yaml, case test/admission/crash/answers-deployment-create-metadata-labels]
