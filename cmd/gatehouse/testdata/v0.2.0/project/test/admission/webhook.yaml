# What the webhook did when gatehouse webhook init ran. Correct each case in which that is wrong.
# init --update renews the message of a case only while the checksum beside its name fits the case.
cases:
- name: deployment-shop
  create: ../../large.yaml
  expect: allowed
- name: deployment-size-empty # init: 90afcc45
  create: ../../large.yaml
  merge: {metadata: {labels: {size: ""}}}
  expect: {denied: 'more than 10 replicas need the label size: large'}
