namespace OpSync.Bench.Gossip.Scale;

/// <summary>The parts of the benchmark that can be selected. The first five share one cluster.</summary>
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
    Cluster = Streams | Followers | Backfill | Tip | Restart,
    All = Cluster | Sqlite | Distant | Endpoint | Gzip | Indexer,
}
