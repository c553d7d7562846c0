using System.Security.Cryptography;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Views;

/// <summary>Sends the outcomes of health requests to the health monitor in batches, without delaying a request.</summary>
/// <remarks>Requests trigger the reports, and repeat every few seconds, so a lost report needs no retry.</remarks>
internal sealed class ProbeReporter(IGrainFactory grains, TimeProvider time)
{
    /// <summary>Maximum size of each set. A sidecar may request its node under two names.</summary>
    private const int EntriesMax = 2 * INodeRegistryGrain.NodesMax;

    private const int FingerprintBytes = 8;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    /// <summary>Accepted tokens are reported again at this interval, in case the monitor could not store them.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly HashSet<string> _seenTokens = [];
    private readonly HashSet<string> _accepted = [];
    private readonly HashSet<RejectedProbe> _rejected = [];
    private readonly HashSet<string> _unknownNodes = [];
    private Task _sending = Task.CompletedTask;
    private TimeSpan? _sentAt;
    private TimeSpan _refreshedAt = time.GetElapsedTime(0);

    /// <param name="token">Null for an anonymous caller, and for a JWT, which changes with each request.</param>
    public void OnAuthorized(string node, string? token, bool isFound)
    {
        string? fingerprint = token is null ? null : FingerprintOf(token);
        lock (_lock)
        {
            if (fingerprint is not null && TryAdd(_seenTokens, fingerprint)) TryAdd(_accepted, fingerprint);
            if (!isFound && NodeGrainKey.IsValidName(node)) TryAdd(_unknownNodes, node);
            SendIfDue();
        }
    }

    public void OnRejected(string node, string token)
    {
        if (!NodeGrainKey.IsValidName(node)) return;
        RejectedProbe probe = new(node, FingerprintOf(token));
        lock (_lock)
        {
            TryAdd(_rejected, probe);
            SendIfDue();
        }
    }

    /// <summary>Hashes twice, so that the stored fingerprint reveals no part of the hash in the configuration.</summary>
    private static string FingerprintOf(string token) =>
        Convert.ToHexStringLower(SHA256.HashData(TokenRegistry.HashOf(token)), 0, FingerprintBytes);

    private static bool TryAdd<T>(HashSet<T> set, T entry) => set.Count < EntriesMax && set.Add(entry);

    private void SendIfDue()
    {
        TimeSpan now = time.GetElapsedTime(0);
        if (!_sending.IsCompleted || now - _sentAt < ReportInterval) return;
        if (!_sending.IsCompletedSuccessfully || now - _refreshedAt >= RefreshInterval)
        {
            _seenTokens.Clear();
            _refreshedAt = now;
        }

        if (_accepted.Count + _rejected.Count + _unknownNodes.Count == 0) return;
        _sentAt = now;
        _sending = SendAsync(new ProbeReport([.. _accepted], [.. _rejected], [.. _unknownNodes]));
        _sending.Ignore();
        _accepted.Clear();
        _rejected.Clear();
        _unknownNodes.Clear();
    }

    /// <summary>Creating the reference throws while no known silo has the grain type. That must fail only the task.</summary>
    private async Task SendAsync(ProbeReport report) => await grains.GetHealthMonitor().ReportProbes(report);
}
