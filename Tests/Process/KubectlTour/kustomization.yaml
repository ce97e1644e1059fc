namePrefix: pre-
namespace: tour
configMapGenerator:
- name: generated
  literals: [k=v]
