#include "tools/cli/line/verb_table.h"

namespace parley::cli {

constexpr const char *kData = "Data", *kAtomic = "Atomic operations",
                     *kReplicas = "Replicas and consistency", *kMessages = "Changes and messages",
                     *kAllKeys = "All keys", *kKeyspaces = "Keyspaces", *kOperating = "Cluster",
                     *kSecurity = "Security", *kTesting = "Demos and testing", *kOther = "Other",
                     *kSub = "Subcommands";
constexpr Traits kBulk = kLearnsRing | kBackground;

// VERB declares the function that it names, so that a verb's file needs no header.
#define VERB(function)    \
  [](Verb& verb) {        \
    void function(Verb&); \
    function(verb);       \
  }

// Help and completion list the verbs in this order.
constexpr VerbRow kVerbRows[] = {
    // name, function, group, needs, timeout, traits, aliases
    {"put", VERB(declare_put), kData, Needs::Cluster, 2s, kWrites,
     "set, mset, insert, update, write, store, add, setex: KEY VALUE --ttl TIME, "
     "setnx: KEY VALUE --if-absent, cas: KEY VALUE --if-version VERSION"},
    {"del", VERB(declare_del), kData, Needs::Cluster, 2s, kWrites, "delete, rm, unlink, unset"},
    {"get", VERB(declare_get), kData, Needs::Cluster, 2s, kPrintsSiblings,
     "mget, exists, select, read, fetch, cat, show, tracing: KEY --trace, "
     "settraceprobability: KEY --trace"},
    {"ttl", VERB(declare_ttl), kData, Needs::Cluster},
    {"expire", VERB(declare_expire), kData, Needs::Cluster, 2s, kWrites,
     "touch, persist: KEY never"},
    {"incr", VERB(declare_incr), kAtomic, Needs::Cluster, 2s, kWrites,
     "incrby: KEY AMOUNT, decr: KEY -1"},
    {"apply", VERB(declare_apply), kAtomic, Needs::Cluster, 2s, kWrites,
     "multi: KEY COMMAND --then COMMAND"},
    {"conflicts", VERB(declare_conflicts), kReplicas, Needs::Cluster, 2s, kWrites, "siblings"},
    {"inspect", VERB(declare_inspect), kReplicas, Needs::Cluster},
    {"endpoints", VERB(declare_endpoints), kReplicas, Needs::Cluster, 2s, 0, "getendpoints"},
    {"counter", VERB(declare_counter), kData, Needs::Cluster},
    {"counter add", VERB(declare_counter_add), kSub, Needs::Cluster, 2s, kWrites},
    {"counter get", VERB(declare_counter_get), kSub, Needs::Cluster},
    {"crdt-set", VERB(declare_crdt_set), kData, Needs::Cluster},
    {"crdt-set add", VERB(declare_crdt_set_add), kSub, Needs::Cluster, 2s, kWrites},
    {"crdt-set remove", VERB(declare_crdt_set_remove), kSub, Needs::Cluster, 2s, kWrites},
    {"crdt-set get", VERB(declare_crdt_set_get), kSub, Needs::Cluster},
    {"batch", VERB(declare_batch), kAtomic, Needs::Cluster, 10s, kWrites,
     "txn: FILE, transaction: FILE"},
    {"id", VERB(declare_id), kAtomic, Needs::Cluster, 2s, kWrites},
    {"lock", VERB(declare_lock), kAtomic, Needs::Login, 2s, kRunsProgram},

    {"watch", VERB(declare_watch), kMessages, Needs::Cluster, 10s, kStreams, "monitor, follow"},
    {"publish", VERB(declare_publish), kMessages, Needs::Cluster, 2s, kWrites},
    {"subscribe", VERB(declare_subscribe), kMessages, Needs::Cluster, 2s, kStreams,
     "psubscribe: --patterns PATTERN"},

    {"scan", VERB(declare_scan), kAllKeys, Needs::Cluster, 2s, kLearnsRing, "keys, ls, list"},
    {"count", VERB(declare_count), kAllKeys, Needs::Cluster, 2s, kLearnsRing, "dbsize"},
    {"export", VERB(declare_export), kAllKeys, Needs::Cluster, 2s, kBulk | kOwnLogin,
     "copy: FILE, dump: FILE"},
    {"import", VERB(declare_import), kAllKeys, Needs::Cluster, 2s, kBulk | kWrites, "load: FILE"},
    {"compact", VERB(declare_compact), kAllKeys, Needs::Endpoints},
    {"backup", VERB(declare_backup), kAllKeys, Needs::Cluster, 2s, kBulk, "snapshot: DIR"},
    {"backup verify", VERB(declare_backup_verify), kSub, Needs::Login, 2s, kInShell},
    {"backup list", VERB(declare_backup_list), kSub, Needs::Login, 2s, kInShell},
    {"backup prune", VERB(declare_backup_prune), kSub, Needs::Login, 2s, kInShell},
    {"restore", VERB(declare_restore), kAllKeys, Needs::Cluster, 2s, kBulk | kWrites},

    {"keyspace", VERB(declare_keyspace), kKeyspaces, Needs::Cluster, 2s, kKeyspaceNames},
    {"keyspace create", VERB(declare_keyspace_create), kSub, Needs::Cluster, 10s, kKeyspaceNames},
    {"keyspace list", VERB(declare_keyspace_list), kSub, Needs::Cluster, 2s, kKeyspaceNames,
     "keyspaces"},
    {"keyspace alter", VERB(declare_keyspace_alter), kSub, Needs::Cluster, 10s, kKeyspaceNames},
    {"keyspace truncate", VERB(declare_keyspace_truncate), kSub, Needs::Cluster, 10s,
     kKeyspaceNames, "flushall: NAME, flushdb: NAME, truncate: NAME"},
    {"keyspace drop", VERB(declare_keyspace_drop), kSub, Needs::Cluster, 10s,
     kKeyspaceNames | kDestructive},
    {"keyspace undrop", VERB(declare_keyspace_undrop), kSub, Needs::Cluster, 10s, kKeyspaceNames},
    {"keyspace erase", VERB(declare_keyspace_erase), kSub, Needs::Cluster, 10s,
     kKeyspaceNames | kDestructive},
    {"redis-compat", VERB(declare_redis_compat), kKeyspaces, Needs::Cluster, 10s},

    {"status", VERB(declare_status), kOperating, Needs::Cluster, 2s, 0,
     "ping, cluster-status, describecluster, members, nodes"},
    {"ring", VERB(declare_ring), kOperating, Needs::Cluster, 2s, 0, "describering"},
    {"info", VERB(declare_info), kOperating, Needs::Cluster, 2s, 0,
     "stats, tpstats, tablestats, cfstats"},
    {"gossip", VERB(declare_gossip), kOperating, Needs::Cluster, 2s, 0,
     "gossipinfo, failuredetector"},
    {"hints", VERB(declare_hints), kOperating, Needs::Cluster, 2s, 0,
     "listpendinghints, statushandoff"},
    {"hints drop", VERB(declare_hints_drop), kSub, Needs::Cluster, 2s, kWrites | kDestructive,
     "truncatehints"},
    {"repair", VERB(declare_repair), kOperating, Needs::Cluster, 2s, 0, "rebuild: --wait"},
    {"repair status", VERB(declare_repair_status), kSub, Needs::Cluster, 2s, 0, "netstats"},
    {"purge", VERB(declare_purge), kOperating, Needs::Cluster, 2s, 0, "garbagecollect"},
    {"decommission", VERB(declare_decommission), kOperating, Needs::Cluster, 2s, kWrites, "leave"},
    {"remove", VERB(declare_remove), kOperating, Needs::Cluster, 2s, kWrites, "removenode, forget"},
    {"recover", VERB(declare_recover), kOperating, Needs::Cluster, 2s, kWrites},
    {"weight", VERB(declare_weight), kOperating, Needs::Cluster, 2s, kWrites, "move, reweight"},
    {"rack", VERB(declare_rack), kOperating, Needs::Cluster, 2s, kWrites},
    {"topology", VERB(declare_topology), kOperating, Needs::Cluster, 2s, kUnlisted},
    {"topology status", VERB(declare_topology_status), kSub, Needs::Cluster},
    {"topology plan", VERB(declare_topology_plan), kSub, Needs::Cluster, 2s, 0, "cluster-plan"},
    {"topology plan decommission", VERB(declare_decommission), kSub, Needs::Cluster},
    {"topology plan remove", VERB(declare_remove), kSub, Needs::Cluster},
    {"topology plan recover", VERB(declare_recover), kSub, Needs::Cluster},
    {"topology plan weight", VERB(declare_weight), kSub, Needs::Cluster},
    {"topology plan rack", VERB(declare_rack), kSub, Needs::Cluster},
    {"topology plan join", VERB(declare_join), kSub, Needs::Cluster},
    {"topology abort", VERB(declare_topology_abort), kSub, Needs::Cluster, 2s, kWrites},
    {"topology history", VERB(declare_topology_history), kSub, Needs::Cluster},

    {"consistency", VERB(declare_consistency), kReplicas, Needs::Cluster},
    {"consistency show", VERB(declare_consistency_show), kSub, Needs::Cluster, 2s, 0,
     "describe, desc"},
    {"consistency explain", VERB(declare_consistency_explain), kSub, Needs::Cluster, 2s,
     kShellShortcut},
    {"consistency set", VERB(declare_consistency_set), kSub, Needs::Cluster, 2s, kWrites},
    {"consistency measure", VERB(declare_consistency_measure), kSub, Needs::Cluster},
    {"consistency predict", VERB(declare_consistency_predict), kSub, Needs::Cluster},
    {"consistency advise", VERB(declare_consistency_advise), kSub, Needs::Cluster},

    {"secret", VERB(declare_secret), kSecurity, Needs::Endpoints},
    {"secret new", VERB(declare_secret_new), kSub, Needs::Endpoints},
    {"ca", VERB(declare_ca), kSecurity, Needs::Login, 2s, kOwnLogin},
    {"user", VERB(declare_user), kSecurity, Needs::Cluster, 2s, kUnlisted},
    {"user add", VERB(declare_user_add), kSub, Needs::Cluster, 2s, kOwnLogin},
    {"user list", VERB(declare_user_list), kSub, Needs::Cluster},
    {"user grant", VERB(declare_user_grant), kSub, Needs::Cluster},
    {"user revoke", VERB(declare_user_revoke), kSub, Needs::Cluster},
    {"user remove", VERB(declare_user_remove), kSub, Needs::Cluster},
    {"password", VERB(declare_password), kSecurity, Needs::Endpoints},
    {"password new", VERB(declare_password_new), kSub, Needs::Endpoints},
    {"login", VERB(declare_login), kSecurity, Needs::Login, 2s, kOwnLogin},
    {"logout", VERB(declare_logout), kSecurity, Needs::Endpoints},

    {"fault", VERB(declare_fault), kTesting, Needs::Cluster},
    {"fault partition", VERB(declare_fault_partition), kSub, Needs::Cluster, 2s, kWrites},
    {"fault oneway", VERB(declare_fault_oneway), kSub, Needs::Cluster, 2s, kWrites},
    {"fault drop", VERB(declare_fault_drop), kSub, Needs::Cluster, 2s, kWrites},
    {"fault delay", VERB(declare_fault_delay), kSub, Needs::Cluster, 2s, kWrites},
    {"fault duplicate", VERB(declare_fault_duplicate), kSub, Needs::Cluster, 2s, kWrites},
    {"fault reorder", VERB(declare_fault_reorder), kSub, Needs::Cluster, 2s, kWrites},
    {"fault corrupt", VERB(declare_fault_corrupt), kSub, Needs::Cluster, 2s, kWrites},
    {"fault limit", VERB(declare_fault_limit), kSub, Needs::Cluster, 2s, kWrites},
    {"fault slow-disk", VERB(declare_fault_slow_disk), kSub, Needs::Cluster, 2s, kWrites},
    {"fault skew", VERB(declare_fault_skew), kSub, Needs::Cluster, 2s, kWrites},
    {"fault pause", VERB(declare_fault_pause), kSub, Needs::Cluster, 2s, kWrites},
    {"fault heal", VERB(declare_fault_heal), kSub, Needs::Cluster, 2s, kWrites},
    {"fault list", VERB(declare_fault_list), kSub, Needs::Cluster},
    {"demo", VERB(declare_demo), kTesting, Needs::Endpoints},
    {"cluster", VERB(declare_cluster), kTesting, Needs::Nothing},
    {"cluster up", VERB(declare_cluster_up), kSub, Needs::Nothing, 60s, kWrites},
    {"cluster down", VERB(declare_cluster_down), kSub, Needs::Nothing, 20s, kWrites},
    {"cluster status", VERB(declare_cluster_status), kSub, Needs::Nothing},
    {"cluster env", VERB(declare_cluster_env), kSub, Needs::Nothing},
    {"cluster kill", VERB(declare_cluster_kill), kSub, Needs::Nothing, 2s, kWrites},
    {"cluster restart", VERB(declare_cluster_restart), kSub, Needs::Nothing, 60s, kWrites},
    {"cluster pause", VERB(declare_cluster_pause), kSub, Needs::Nothing, 2s, kWrites},
    {"cluster resume", VERB(declare_cluster_resume), kSub, Needs::Nothing, 2s, kWrites},
    {"cluster logs", VERB(declare_cluster_logs), kSub, Needs::Nothing},

    {"shell", VERB(declare_shell), kData, Needs::Login, 2s, 0,
     "cli, repl, use: -k KEYSPACE, source: < FILE"},
    {"help", VERB(declare_help), kOther, Needs::Nothing},
    {"completion", VERB(declare_completion), kOther, Needs::Endpoints},
};

#undef VERB

std::span<const VerbRow> verb_rows() { return kVerbRows; }

}  // namespace parley::cli
