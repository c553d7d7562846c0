using System.Security.Cryptography;
using System.Text;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Gateway.Security;
using OpSync.Hosting.Configuration;
using OpSync.Modules.Fleet.Pair;
using OpSync.Silo.Http;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks that each instance of an HA pair has its own identity and heartbeat, and the same read tokens.</summary>
/// <param name="identity">This instance's peer ID, or null if it is unknown.</param>
internal sealed class PairChecks(ServiceConfig config, string? identity)
{
    /// <summary>Enough to compare a few values, but too short to identify a secret among its possible values.</summary>
    private const int FingerprintBytes = 4;

    private IEnumerable<GatewayToken> Readers =>
        config.Gateway?.Tokens.Where(static t => t.Scopes.HasFlag(GatewayScopes.Read)) ?? [];

    public PairFingerprints GetFingerprints() => new(
        identity,
        config.Silo.Webhooks.Heartbeat is { } url ? Fingerprint(Encoding.UTF8.GetBytes(url.AbsoluteUri)) : null,
        config.Gateway is not { HasCredentials: true } ? null : [.. Readers.Select(static t => Fingerprint(t.Hash))]);

    public async Task<IEnumerable<CheckResult>> RunAsync(TimeProvider time)
    {
        using OutboundHttpHandler http = new(time);
        using PairLink link = new(() => config.Silo.Pair, http, time);
        (PairFingerprints? other, string? problem) = await link.GetFingerprintsAsync();
        return other is null
            ? [CheckResult.Unknown("HA pair", $"failed to compare settings with the other instance ({problem ?? "no content"}).")]
            : Compare(other);
    }

    private static string Fingerprint(byte[] value) => Convert.ToHexStringLower(SHA256.HashData(value), 0, FingerprintBytes);

    private IEnumerable<CheckResult> Compare(PairFingerprints other)
    {
        if (identity is not null && identity == other.Identity)
        {
            yield return new CheckResult(
                "identity of the pair", Severity.Warning, $"Both instances have the peer ID {identity}.",
                "Check that pair.url names the other instance. If it does, replace p2p.key on one of them ('opsync key new'), "
                    + "and repeat the commands that added or paused its nodes, because the key encrypts their settings.")
            {
                IsProven = true,
            };
        }

        // Only a notice, because a header in fetch.headers may distinguish the instances.
        if (other.Heartbeat is not null && other.Heartbeat == GetFingerprints().Heartbeat)
        {
            yield return new CheckResult(
                "heartbeat of the pair", Severity.Notice, "Both instances use one heartbeat URL, which alerts only if both stop.",
                "Give each instance its own alerts.heartbeat.");
        }

        // Tokens with more scopes belong to operators or to the pair itself, and may differ.
        IEnumerable<string> rejected =
            from token in Readers
            where token.Scopes == GatewayScopes.Read && other.ReadTokens?.Contains(Fingerprint(token.Hash)) == false
            select token.Name;
        if (Incidents.FormatNames(rejected.Distinct()) is { } names)
        {
            yield return new CheckResult(
                "tokens of the pair", Severity.Notice, $"The other instance rejects these read tokens: {names}.",
                "Add those that sidecars or load balancers use to its http.tokens.");
        }
    }
}
