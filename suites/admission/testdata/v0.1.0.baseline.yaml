# The findings and gaps that Gatehouse accepts. An entry may have a reason, and a date: expires: 2030-12-31.
# --write-baseline keeps both, but no comments.
- key: gap behavior webhook.rules.operation.create
  reason: 'hooks: the target cannot call the suite''s webhook servers (see --webhook-address)'
- key: gap behavior webhook.rules.operation.create-via-patch
  reason: 'hooks: the target cannot call the suite''s webhook servers (see --webhook-address)'
