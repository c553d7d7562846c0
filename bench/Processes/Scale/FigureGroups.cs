namespace OpSync.Bench.Processes.Scale;

/// <summary>The parts of the benchmark that can be selected. Those of one combined value share processes.</summary>
[Flags]
internal enum FigureGroups
{
    Streams = 1 << 0,
    Followers = 1 << 1,
    Backfill = 1 << 2,
    Tip = 1 << 3,
    Restart = 1 << 4,
    Sqlite = 1 << 5,
    Distant = 1 << 6,
    Endpoint = 1 << 7,
    Gzip = 1 << 8,
    Indexer = 1 << 9,
    Scaling = 1 << 10,
    Cpu = 1 << 11,
    Formats = 1 << 12,
    Start = 1 << 13,
    Busy = 1 << 14,
    Idle = 1 << 15,
    Calls = 1 << 16,
    Quota = 1 << 17,
    Slow = 1 << 18,
    Poller = 1 << 19,
    Far = 1 << 20,
    Logs = 1 << 21,
    Raw = 1 << 22,
    Receipts = 1 << 23,
    Range = 1 << 24,
    ClusterRange = 1 << 25,
    Rpc = Calls | Quota | Slow | Poller | Far | Logs | Raw | Receipts | Range | ClusterRange,
    Cluster = Streams | Followers | Backfill | Tip | Restart,
    Silos = Scaling | Cpu,
    Instance = Formats | Start | Busy,
    All = Cluster | Sqlite | Distant | Endpoint | Gzip | Indexer | Silos | Instance | Idle | Rpc,
}
