# The findings and gaps that Gatehouse accepts. An entry may have a reason, and a date: expires: 2030-12-31.
# --write-baseline keeps both, but no comments.
- key: contract.answers replicas.example.com create apps/v1 Deployment -metadata.labels
  reason: 'the status is 500, not 200: "Internal Server Error"; KeyError: ''labels'''
