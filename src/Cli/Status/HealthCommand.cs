using System.CommandLine;
using System.Net;
using System.Net.NetworkInformation;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Status;

/// <c>opsync health</c>: reports whether the local service is ready. Intended for environments without an HTTP client, such as
/// container health checks.
internal static class HealthCommand
{
    /// <summary>Request timeout. The service itself allows 3 s to probe a chain and its store.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    public static Command Create()
    {
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file with the service's listen addresses");
        Option<bool> reads = new("--reads") { Description = "Succeed if reads work, even if a store is full or read-only" };
        Option<Role?> role = new("--role")
        {
            Description = "Process to check if this machine runs several: up, silo or gateway",
            HelpName = "ROLE",
        };
        Command command = new("health", "Check whether the local service is ready. Exits with 0 if it is.")
        {
            config, reads, role,
        };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            AmbientConfig.Read(parsed.GetValue(config)), parsed.GetValue(role),
            parsed.GetValue(reads) ? "/readyz/reads" : "/readyz", cancellationToken));
        return command;
    }

    /// <summary>
    /// Probes the service. If the configuration is missing or invalid, uses the readable part and leaves error reporting to the
    /// service.
    /// </summary>
    /// <param name="role">The role to probe, or null for any role that is listening.</param>
    private static async Task<int> RunAsync(SettingValues values, Role? role, string path, CancellationToken cancellationToken)
    {
        bool probesSilo = role == Role.Silo || (role is null && MayBeSilo(values));
        IPEndPoint[] siloEndpoints = probesSilo ? [LocalService.Reachable(new ClusterConfigParser(values).HealthListen())] : [];
        IReadOnlyList<IPEndPoint> gatewayEndpoints = role == Role.Silo ? [] : LocalService.ListenEndpoints(values);
        ProbeResult? silo = await ProbeAsync(siloEndpoints, path, cancellationToken);

        // A failure on another machine or in another program must not cause a silo restart.
        if (silo is not null) gatewayEndpoints = [.. gatewayEndpoints.Where(IsLocalAddress)];
        ProbeResult? gateway = await ProbeAsync(gatewayEndpoints, path, cancellationToken);
        ProbeResult?[] responses = [silo, silo is not null && gateway?.Status == HttpStatusCode.NotFound ? null : gateway];
        ProbeResult worst = responses.OfType<ProbeResult>().OrderBy(static a => a.IsHealthy).FirstOrDefault()
            ?? throw new CommandFailedException(
                $"No service listens on {string.Join(" or ", siloEndpoints.Concat(gatewayEndpoints))}."
                + (role is null && !probesSilo ? " To check a silo, use --role silo." : ""));
        await Console.Out.WriteLineAsync(Terminal.Clean(worst.Text), CancellationToken.None);

        // All roles share one configuration, so it does not show whether a gateway should run on the silo's machine.
        if (role is null && responses is [not null, null] && gatewayEndpoints.Count > 0)
        {
            await Console.Error.WriteLineAsync(
                $"Only a silo responded. No gateway listens on {string.Join(" or ", gatewayEndpoints)}: "
                    + "to require one, use --role gateway.", CancellationToken.None);
        }

        return worst.IsHealthy ? ExitCode.Done : ExitCode.Failed;
    }

    /// <summary>
    /// False if a configuration file describes a single process, so that whatever listens on the default silo port is unrelated.
    /// A silo that gets its database from a flag is recognized by the lock file of its identity.
    /// </summary>
    private static bool MayBeSilo(SettingValues values) => values.ConfigFile is null || values.HasUnreadFile
        || values.Has(Settings.Postgres) || values.Has(Settings.HealthListen) || values.Has(Settings.P2pKeyDir)
        || SettingTable.All.Any(
            s => values.Has(s) && s.Path.StartsWith("cluster.", StringComparison.Ordinal) && s != Settings.ClusterService)
        || File.Exists((values.Get(Settings.P2pKey) ?? Path.Combine(values.DataDir, IdentityFile.DefaultName)) + ".lock");

    /// <summary>Probes the first endpoint that accepts a connection. Returns null if none does.</summary>
    private static async Task<ProbeResult?> ProbeAsync(
        IReadOnlyList<IPEndPoint> endpoints, string path, CancellationToken cancellationToken)
    {
        using HttpClient http = new() { Timeout = Timeout, MaxResponseContentBufferSize = 1 << 20 };
        foreach (IPEndPoint endpoint in endpoints)
        {
            try
            {
                using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{endpoint}{path}"), cancellationToken);
                return new ProbeResult(response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken));
            }
            catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConnectionError)
            {
                // Nothing is listening on this endpoint: the service has another role.
            }
            catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
            {
                throw new TimeoutException($"The server on {endpoint} did not respond within {Timeout.TotalSeconds:0} s.", e);
            }
        }

        return null;
    }

    private static bool IsLocalAddress(IPEndPoint endpoint) => IPAddress.IsLoopback(endpoint.Address) || NetworkInterface
        .GetAllNetworkInterfaces().SelectMany(static n => n.GetIPProperties().UnicastAddresses)
        .Any(a => a.Address.Equals(endpoint.Address));

    private sealed record ProbeResult(HttpStatusCode Status, string Text)
    {
        public bool IsHealthy => (int)Status is >= 200 and < 300;
    }
}
