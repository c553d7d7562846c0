using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Hosts the <see cref="ClusterBlocklist"/> and tracks the silos that poll it.</summary>
[GrainType("cluster")]
internal sealed class ClusterGrain(
    [PersistentState("cluster", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IOptions<BlocklistOptions> options,
    TimeProvider time,
    ILogger<ClusterGrain> log) : GrainWithDocument<ClusterDocument>(state, new FencingEpoch(time)), IClusterGrain
{
    /// <summary>Maximum number of tracked silos; the one that polled least recently is evicted first.</summary>
    private const int SilosMax = 256;

    /// <summary>Maximum length of a peer id. Anything over this or the next two limits is dropped.</summary>
    private const int PeerIdLengthMax = 128;

    /// <summary>Maximum length of an IP address.</summary>
    private const int AddressLengthMax = 64;

    /// <summary>Maximum number of addresses per peer.</summary>
    private const int AddressesMax = 16;

    /// <summary>Maximum number of updates waiting for the next write. One more triggers the write immediately.</summary>
    private const int PendingUpdatesMax = 1_024;

    private static readonly TimeSpan FullWarningInterval = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, (SiloPresence Silo, long SeenAt)> _silos = new(StringComparer.Ordinal);   // by peer id
    private readonly List<PeerBanUpdate> _pendingUpdates = [];   // in arrival order
    private ClusterBlocklist _blocklist = null!;
    private IGrainTimer? _timer;
    private long? _writtenAt;
    private long? _fullLoggedAt;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _blocklist = new ClusterBlocklist(options.Value, Document.Version, Document.KeptOut);
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _pendingUpdates.Count > 0 ? FlushUpdatesAsync() : Task.CompletedTask;

    public Task<BlocklistDelta> Read(long known, SiloPresence self)
    {
        RemoveExpiredSilos();
        if (_silos.Count >= SilosMax && !_silos.ContainsKey(self.PeerId)) _silos.Remove(_silos.MinBy(s => s.Value.SeenAt).Key);
        _silos[self.PeerId] = (self, time.GetTimestamp());
        (bool isFullList, IReadOnlyList<BlocklistEntry> entries) = _blocklist.Since(known, time.GetUtcNow());
        return Task.FromResult(new BlocklistDelta(_blocklist.Version, isFullList, [.. entries.Select(ToMessage)]));
    }

    public Task<BlockedList> List()
    {
        DateTimeOffset now = time.GetUtcNow();
        return Task.FromResult(new BlockedList(
            [
                .. _blocklist.Entries.Where(e => !e.HasEnded(now))
                    .OrderBy(e => e.Subject, StringComparer.Ordinal).Select(ToMessage)
            ]));
    }

    public async Task<BlockVerdict> BlockNetwork(string network, DateTimeOffset? until)
    {
        if (!NetworkText.TryParse(network, out IPNetwork parsed)) return BlockVerdict.Malformed;
        string subject = NetworkText.Write(parsed);
        bool hasCapacity = await ChangeAsync(now => _blocklist.TryBlockNetwork(subject, until, now));
        if (hasCapacity)
            Log.NetworkBlocked(log, subject, until?.ToString("u", CultureInfo.InvariantCulture) ?? "it is unblocked");
        return hasCapacity ? BlockVerdict.Done : BlockVerdict.Full;
    }

    public async Task<bool> UnblockNetwork(string network)
    {
        if (!NetworkText.TryParse(network, out IPNetwork parsed)) return false;
        string subject = NetworkText.Write(parsed);
        bool wasBlocked = await ChangeAsync(now => _blocklist.UnblockNetwork(subject, now));
        if (wasBlocked) Log.NetworkUnblocked(log, subject);
        return wasBlocked;
    }

    public Task ReportPeerBan(PeerBanUpdate update)
    {
        if (update.PeerId.Length > PeerIdLengthMax) return Task.CompletedTask;
        bool isDecision = IsDecision(update);
        _pendingUpdates.Add(update);
        if (isDecision || _pendingUpdates.Count > PendingUpdatesMax || _writtenAt is not { } at) return FlushUpdatesAsync();
        TimeSpan left = BlocklistOptions.BanWritePeriod - time.GetElapsedTime(at);
        if (left <= TimeSpan.Zero) return FlushUpdatesAsync();
        _timer ??= this.RegisterGrainTimer(
            FlushUpdatesAsync, new GrainTimerCreationOptions { DueTime = left, Period = Timeout.InfiniteTimeSpan });
        return Task.CompletedTask;
    }

    public Task<SiloPresenceList> GetSilos()
    {
        RemoveExpiredSilos();
        return Task.FromResult(new SiloPresenceList(
            [
                .. _silos.Values.Select(s => s.Silo).OrderBy(s => s.Name, StringComparer.Ordinal)
                    .ThenBy(s => s.PeerId, StringComparer.Ordinal)
            ]));
    }

    private static BlockedEntry ToMessage(BlocklistEntry e) => new(e.Subject, e.IsPeer, e.Until, [.. e.From], e.ByOperator);

    private static BlocklistEntry ToEntry(PeerBanUpdate update) => new(
        update.PeerId, IsPeer: true, update.Until, [.. update.From.Where(a => a.Length <= AddressLengthMax).Take(AddressesMax)],
        update.ByOperator, Sequence: update.Sequence);

    /// <summary>
    /// True if the update reflects an operator's decision, which is persisted immediately. Bans start and expire automatically;
    /// only a decision ends one early.
    /// </summary>
    private bool IsDecision(PeerBanUpdate update)
    {
        BlocklistEntry? known = _blocklist.Find(update.PeerId);
        if (!update.IsBanned) return known?.HasEnded(time.GetUtcNow()) == false;
        return (update.ByOperator || known is { ByOperator: true }) && known?.IsEquivalentTo(ToEntry(update)) != true;
    }

    private Task FlushUpdatesAsync() => ChangeAsync(static _ => true);

    private void Apply(PeerBanUpdate update, DateTimeOffset now)
    {
        if (!update.IsBanned)
        {
            _blocklist.UnblockPeer(update.PeerId, update.Sequence, now);
            return;
        }

        if (_blocklist.TryBlockPeer(ToEntry(update), now)
            || (_fullLoggedAt is { } loggedAt && time.GetElapsedTime(loggedAt) < FullWarningInterval))
        {
            return;
        }

        _fullLoggedAt = time.GetTimestamp();
        Log.BanListFull(log, options.Value.BannedPeersMax, update.PeerId);
    }

    /// <summary>Applies the pending updates and then a change to the blocklist, and persists it if it changed.</summary>
    /// <remarks>
    /// Silos must not see unpersisted changes. If the write fails, the grain deactivates, and the next activation starts from the
    /// stored blocklist. Peer grains resend their updates.
    /// </remarks>
    private async Task<bool> ChangeAsync(Func<DateTimeOffset, bool> change)
    {
        long before = _blocklist.Version;
        DateTimeOffset now = time.GetUtcNow();
        foreach (PeerBanUpdate update in _pendingUpdates) Apply(update, now);
        _pendingUpdates.Clear();
        _timer?.Dispose();
        _timer = null;
        bool result = change(now);
        if (_blocklist.Version == before) return result;
        _writtenAt = time.GetTimestamp();
        Document = new ClusterDocument { Version = _blocklist.Version, KeptOut = [.. _blocklist.Entries] };
        try
        {
            await WriteAsync();
        }
        catch
        {
            DeactivateOnIdle();
            throw;
        }

        return result;
    }

    private void RemoveExpiredSilos()
    {
        foreach (string expired in _silos.Where(s => time.GetElapsedTime(s.Value.SeenAt) > BlocklistOptions.SiloSilenceMax)
            .Select(s => s.Key).ToArray())
        {
            _silos.Remove(expired);
        }
    }
}
