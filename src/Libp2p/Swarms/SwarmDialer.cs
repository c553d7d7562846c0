using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Transport;

namespace OpSync.Libp2p.Swarms;

/// <summary>Dials a peer by racing its addresses within one deadline. Concurrent dials of the same peer are coalesced.</summary>
internal sealed class SwarmDialer(
    Swarm swarm, SwarmOptions options, Upgrader upgrader, DnsAddrExpansion names,
    TimeProvider time, WorkTracker work, CancellationToken stop)
{
    private readonly Dictionary<PeerId, Task<DialResult>> _byPeer = [];   // its own lock
    private int _count;

    /// <summary>Number of in-flight dials.</summary>
    public int Count => Volatile.Read(ref _count);

    public async ValueTask<DialResult> DialAsync(
        PeerId? expected, IReadOnlyList<Multiaddr> addresses, bool mayUseReserve, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        int limit = mayUseReserve ? options.DialsMax : options.DialsMax - (options.DialsMax / 4);
        Task<DialResult>? dial;
        lock (_byPeer)
        {
            if (expected is null || !_byPeer.TryGetValue(expected, out dial))
            {
                if (_count >= limit)
                    LimitMetrics.Refused(nameof(options.DialsMax));
                if (_count >= limit || stop.IsCancellationRequested)
                    return new DialResult(DialOutcome.LimitReached, null, "too many dials, or shutting down");
                _count++;
                work.Enter();
                dial = RunAsync(expected, addresses);
                if (expected is not null)
                    _byPeer.Add(expected, dial);
            }
        }
        // Cancellation ends only this caller's wait; the dial has its own deadline.
        return await dial.WaitAsync(cancellationToken);
    }

    private async Task<DialResult> RunAsync(PeerId? expected, IReadOnlyList<Multiaddr> addresses)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);   // out of the caller's lock
        using Deadline overall = new(options.DialTimeout, time, stop);
        DialResult result = new(DialOutcome.Unreachable, null, "no address to dial");
        try
        {
            // Limit DNS time, so that an unresponsive name server leaves time for the known addresses.
            using Deadline lookups = new(options.DialTimeout / 3, time, overall.Token);
            IReadOnlyList<Multiaddr> known = await names.ExpandAsync(addresses, expected, lookups.Token);
            overall.Token.ThrowIfCancellationRequested();
            result = await TryAllAsync(expected, known, overall);
        }
        catch (OperationCanceledException)
        {
            if (overall.HasPassed)
                LimitMetrics.Refused(nameof(options.DialTimeout));
            result = new DialResult(DialOutcome.Timeout, null, overall.HasPassed ? "deadline passed" : "shutting down");
        }
        finally
        {
            lock (_byPeer)
            {
                _count--;
                if (expected is not null)
                    _byPeer.Remove(expected);
            }
            work.Exit();
        }
        SwarmMetrics.Dialed(result.Outcome);
        return result;
    }

    private async ValueTask<DialResult> TryAllAsync(PeerId? expected, IReadOnlyList<Multiaddr> addresses, Deadline overall)
    {
        long started = time.GetTimestamp();
        Multiaddr[] own = [.. addresses.Where(IsOwn).Take(options.DialAddressesMax)];
        DialResult worst = addresses.FirstOrDefault(a => !IsOwn(a)) is { } other
            ? new DialResult(DialOutcome.WrongPeer, null, $"{other} names another peer")
            : new DialResult(DialOutcome.Unreachable, null, "no address to dial");
        var leftOut = new DialResult?[own.Length];   // each lookup writes its own
        using var end = CancellationTokenSource.CreateLinkedTokenSource(overall.Token);
        TcpRace race = new([.. own.Select(LookUpAsync)], options.DialAddressesMax, time);
        try
        {
            while (await race.ConnectAsync(overall.Token) is { } won)
            {
                // Limit each attempt, so that an address that accepts but never responds leaves time for the others.
                TimeSpan share = (options.DialTimeout - time.GetElapsedTime(started)) / (race.Left + 1);
                using Deadline attempt = new(share > TimeSpan.Zero ? share : TimeSpan.Zero, time, overall.Token);
                DialResult result = await UpgradeAsync(expected, own[won.Lookup], won, attempt);
                if (result.Outcome is DialOutcome.Connected or DialOutcome.LimitReached or DialOutcome.SelfDial)
                    return result;
                worst = Worse(worst, result);
            }
        }
        catch (OperationCanceledException) when (overall.HasPassed)
        {
            LimitMetrics.Refused(nameof(options.DialTimeout));
            worst = Worse(new DialResult(DialOutcome.Timeout, null, $"{string.Join(", ", own)}: timed out"), worst);
        }
        finally
        {
            await end.CancelAsync();
        }
        worst = leftOut.OfType<DialResult>().Aggregate(worst, Worse);
        return race.Fault is { } fault
            ? Worse(worst, new DialResult(DialOutcome.Unreachable, null, $"{fault.Address}: unreachable")) : worst;

        bool IsOwn(Multiaddr address) => expected is null || address.PeerId is null || address.PeerId == expected;

        async Task<IReadOnlyList<IPEndPoint>> LookUpAsync(Multiaddr address, int index)
        {
            IReadOnlyList<IPEndPoint> found = await TcpTransport.ResolveAsync(address, end.Token);
            IPEndPoint[] allowed = [.. found.Where(e => swarm.Access.IsAllowed(expected ?? address.PeerId, e.Address))];
            if (found.Count == 0)
                leftOut[index] = new DialResult(DialOutcome.Unreachable, null, $"{address}: no socket address");
            else if (found.Except(allowed).FirstOrDefault() is { } forbidden)
                leftOut[index] = new DialResult(DialOutcome.Forbidden, null, $"{forbidden}: not allowed");
            return allowed;
        }
    }

    private async ValueTask<DialResult> UpgradeAsync(PeerId? expected, Multiaddr address, TcpWinner won, Deadline attempt)
    {
        try
        {
            NetworkStream transport = new(won.Socket, ownsSocket: true);
            UpgradeResult upgraded = await upgrader.RunAsync(
                transport, isDialer: true, expected ?? address.PeerId, attempt.Token);
            if (upgraded.Session is null)
                return new DialResult(upgraded.Outcome, null, $"{won.Address}: {upgraded.Detail}");
            return await swarm.AttachAsync(upgraded, address.WithoutPeerId(), won.Address.Address, isInbound: false);
        }
        catch (OperationCanceledException) when (attempt.HasPassed)
        {
            return new DialResult(DialOutcome.Timeout, null, $"{won.Address}: timed out");
        }
    }

    private static DialResult Worse(DialResult a, DialResult b) => b.Outcome >= a.Outcome ? b : a;
}
