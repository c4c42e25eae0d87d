# cassandra_nodes.py fills in the variables.
cluster_name: parley-bench
listen_address: $address
rpc_address: $address
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters:
      - seeds: $seed
partitioner: Murmur3Partitioner
endpoint_snitch: SimpleSnitch
num_tokens: 16
auto_bootstrap: false
auto_snapshot: false
internode_compression: none
$sync

# Version 5 has faster structures, which are off by default for the sake of upgrades.
storage_compatibility_mode: NONE
memtable_allocation_type: offheap_objects
memtable:
  configurations:
    default:
      class_name: TrieMemtable
sstable:
  selected_format: bti
key_cache_size: 0MiB  # bti does not use it
column_index_size: 4KiB  # so a scan skips few rows before its first
default_compaction:
  class_name: UnifiedCompactionStrategy
  parameters:
    scaling_parameters: T4
trickle_fsync: true

# The default provider is no dependency of cassandra-all.
crypto_provider:
  - class_name: org.apache.cassandra.security.JREProvider
