namespace OpSync.Cli.Help;

/// <summary>Examples for command help, exactly as typed. A test parses each of them.</summary>
internal static class Examples
{
    private const string Block = "109279679:0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83";

    /// <summary>All examples, by command name.</summary>
    public static IReadOnlyDictionary<string, string[]> All { get; } = new Dictionary<string, string[]>
    {
        ["opsync"] =
        [
            "opsync demo", "opsync init http://10.0.0.7:9545 http://10.0.0.7:8545 http://10.0.0.8:8551",
            "opsync up --config opsync.json",
            "opsync stream --from finalized --format header --include logs",
            "opsync status --watch",
        ],
        ["init"] =
        [
            "opsync init http://10.0.0.7:9545",
            "opsync init http://10.0.0.7:9545 http://10.0.0.7:8545 http://10.0.0.8:8551 --jwt-secret jwt.hex",
            "opsync init http://opsync:8645/rpc/op-mainnet/TOKEN http://10.0.0.8:8551 --jwt-secret jwt.hex",
        ],
        ["doctor"] = ["opsync doctor", "opsync doctor --gateway http://127.0.0.1:8645"],
        ["up"] =
        [
            "opsync up --config opsync.json",
            "opsync up --network op-mainnet --source http://op-supernode:8545/10 --keep 30d",
        ],
        ["silo"] = ["opsync silo --config opsync.json --postgres 'Host=10.0.0.5;Database=opsync'"],
        ["gateway"] = ["opsync gateway --config opsync.json --postgres 'Host=10.0.0.5;Database=opsync'"],
        ["sidecar"] =
        [
            "opsync sidecar --node node-1 --gateway http://10.0.0.5:8645 --token-file read.token",
            "opsync sidecar --gateway http://10.0.0.5:8645 --op-node-listen :9545 --metrics-listen :7300",
        ],
        ["status"] =
        [
            "opsync status", "opsync status --watch", "opsync status --wide", "opsync status --chain op-mainnet --exit-code",
        ],
        ["chains"] = ["opsync chains delete 11155420", "opsync chains delete op-sepolia --yes"],
        ["incidents"] = ["opsync incidents", "opsync incidents --chain op-mainnet"],
        ["alerts"] = ["opsync alerts test", "opsync alerts test --config opsync.json"],
        ["upgrade-check"] =
            ["opsync upgrade-check --data-dir /var/lib/opsync", "opsync upgrade-check --role silo --config opsync.json"],
        ["health"] = ["opsync health --config opsync.json"],
        ["demo"] = ["opsync demo", "opsync demo --keep-running", "opsync demo --tour"],
        ["stream"] =
        [
            "opsync stream --from finalized --format header",
            "opsync stream --from 2026-01-31 --to 2026-02-01 --format header --include logs,heads",
            "opsync stream --gateway http://127.0.0.1:8645 --chain op-mainnet --from 109279674 --to 109279679 > blocks.jsonl",
        ],
        ["streams"] = ["opsync streams", "opsync streams end 01a2e5be41c07"],
        ["sync"] =
        [
            $"opsync sync --gateway http://127.0.0.1:8645 --first 109279674 --anchor {Block}",
            $"opsync sync --network op-mainnet --endpoint http://10.0.0.7:8545 --first 109279674 --anchor {Block}",
            "opsync sync --to safe --source http://op-supernode:8545/10 --first 109279674",
        ],
        ["serve"] = ["opsync serve --listen /ip4/0.0.0.0/tcp/9223"],
        ["ranges"] = ["opsync ranges", "opsync ranges show 10-0192f0a1b2", "opsync ranges watch 10-0192f0a1b2"],
        ["anchors"] = ["opsync anchors", "opsync anchors withdraw 109279679 --chain op-mainnet"],
        ["peers"] = ["opsync peers", "opsync peers show 16Uiu2HAm26wE", "opsync peers block 198.51.100.0/24"],
        ["peers add"] = ["opsync peers add /ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR"],
        ["nodes"] =
        [
            "opsync nodes", "opsync nodes pause replica-1", "opsync nodes pause --all --for 1h --reason 'Switch upgrade'",
            "opsync nodes rolling-restart --all -- ./upgrade.sh",
        ],
        ["nodes rolling-restart"] =
        [
            "opsync nodes rolling-restart --all -- ./upgrade.sh",
            "opsync nodes rolling-restart --all --chain op-mainnet -- ./upgrade.sh",
            "opsync nodes rolling-restart replica-1 replica-2 --max-unavailable 2 --min-ready 5m -- ./restart.sh",
        ],
        ["nodes add"] =
        [
            "opsync nodes add replica-1 --engine http://10.0.0.21:8551 --jwt-secret jwt.hex",
            "opsync nodes add replica-2 --op-node http://10.0.0.22:9545",
        ],
        ["blocks"] = ["opsync blocks", "opsync blocks missing", "opsync blocks fill --gateway http://127.0.0.1:8645"],
        ["blocks prune"] = ["opsync blocks prune --below 109000000 --dry-run"],
        ["export"] = ["opsync export --first 109279674 --last 109279679 blocks.opsync"],
        ["import"] = [$"opsync import blocks.opsync --anchor {Block}"],
        ["state"] = ["opsync state", "opsync state fetch --gateway http://127.0.0.1:8645 --block safe"],
        ["backup"] = ["opsync backup /mnt/backup/opsync", "opsync backup - | ssh HOST opsync restore -"],
        ["restore"] = ["opsync restore /mnt/backup/opsync"],
        ["config"] =
        [
            "opsync config check --config opsync.json", "opsync config show --json",
            "opsync config schema > opsync.schema.json",
        ],
        ["key"] =
        [
            "opsync key new --out opsync.key", "opsync key show opsync-silo-0 opsync-silo-1",
            "opsync key export opsync-silo-0 --out opsync-silo-0.key",
        ],
        ["token"] = ["opsync token new --name grafana --scope read"],
        ["migrate"] = ["opsync migrate --postgres 'Host=10.0.0.5;Database=opsync'"],
        ["completion"] = ["source <(opsync completion bash)"],
    };

    /// <summary>Returns a command's examples. Simple commands have none.</summary>
    public static IReadOnlyList<string> Of(string command) => All.GetValueOrDefault(command) ?? [];
}
