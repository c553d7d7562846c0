namespace OpSync.Sync.Chains;

/// <summary>Tracks the open streams of all gateways, and the chunks that each one needs.</summary>
internal sealed class StreamLeases
{
    /// <summary>Gateways renew every 10 s, so a lease survives one call that times out.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(45);

    /// <summary>Maximum number of leases of streams that do not fetch. Further ones are only missing from the status.</summary>
    private const int LeasesMax = 65_536;

    private readonly Dictionary<string, StreamLease> _leases = [];

    public IReadOnlyCollection<StreamLease> All => _leases.Values;

    public bool AwaitPruning => All.Any(static s => s.Wait == StreamWaitCause.Pruning);

    public StreamLease? Find(string streamId) => _leases.GetValueOrDefault(streamId);

    public void Renew(string streamId, TimeSpan now)
    {
        if (_leases.TryGetValue(streamId, out StreamLease? lease)) lease.RenewedAt = now;
        else if (_leases.Count < LeasesMax) _leases[streamId] = new StreamLease { RenewedAt = now };
    }

    /// <summary>Replaces the chunks that a stream needs, and renews its lease.</summary>
    public StreamLease Demand(string streamId, string caller, ChunkKey[] chunks, TimeSpan now)
    {
        if (!_leases.TryGetValue(streamId, out StreamLease? lease)) _leases[streamId] = lease = new StreamLease();
        if (!chunks.Take(1).SequenceEqual(lease.Chunks.Take(1)))
        {
            lease.Wait = null;
            lease.LookedUpAt = null;
        }

        lease.Caller = caller;
        lease.Chunks = chunks;
        lease.RenewedAt = now;
        return lease;
    }

    public void Close(string streamId) => _leases.Remove(streamId);

    public void RemoveExpired(TimeSpan now)
    {
        foreach ((string id, StreamLease lease) in _leases)
        {
            if (now - lease.RenewedAt > Duration) _leases.Remove(id);
        }
    }
}

/// <summary>One open stream.</summary>
internal sealed class StreamLease
{
    public string Caller { get; set; } = "";

    /// <summary>In ascending order. All but the first are the stream's look-ahead.</summary>
    public ChunkKey[] Chunks { get; set; } = [];

    public TimeSpan RenewedAt { get; set; }

    /// <summary>When the store was last queried for the first chunk; null if it has not been.</summary>
    public TimeSpan? LookedUpAt { get; set; }

    /// <summary>Why the first chunk was not allowed to start; null if it was, or if it is stored.</summary>
    public StreamWaitCause? Wait { get; set; }
}
