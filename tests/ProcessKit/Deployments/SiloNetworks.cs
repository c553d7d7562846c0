using System.Diagnostics;
using OpSync.TestKit;

namespace OpSync.ProcessKit.Deployments;

/// <summary>A network namespace for each silo, which simulates separate machines that can be disconnected.</summary>
/// <remarks>
/// <code>
/// this machine  .1 ──┐
/// silo 0        .2 ──┤ bridge, in its own namespace so that the host's packet filter does not apply
/// silo 1        .3 ──┘
/// </code>
/// A shell deletes the namespaces when its stdin closes, so they are removed however this process exits.
/// </remarks>
internal sealed class SiloNetworks : IAsyncDisposable
{
    private const string Hub = "hub";

    private readonly string _name = $"opsync-{Environment.ProcessId}";
    private readonly string _prefix = $"10.{128 + (Environment.ProcessId / 254 % 120)}.{1 + (Environment.ProcessId % 254)}";
    private readonly Process _guard;

    private SiloNetworks(int silos)
    {
        // A process that still runs in a namespace keeps it alive, but its name and link are removed.
        string[] names = [Hub, .. Enumerable.Range(0, silos).Select(i => $"{i}")];
        const string script = "trap '' INT TERM HUP; read -r _; for name; do ip netns del \"$name\"; done";
        _guard = Process.Start(new ProcessStartInfo("sh", ["-c", script, "sh", .. names.Select(Namespace)])
        {
            RedirectStandardInput = true,
            RedirectStandardError = true
        })!;
    }

    /// <summary>The host's address as seen from the silos.</summary>
    public string HostAddress => Address(-1);

    /// <summary>A second address of the host, so that a silo can lose only the database.</summary>
    public string DatabaseAddress => $"{_prefix}.200";

    /// <summary>A third address of the host, so that a silo can lose only the execution clients.</summary>
    public string ClientAddress => $"{_prefix}.201";

    /// <summary>Creates the namespaces, or skips the test if that is not possible.</summary>
    public static async Task<SiloNetworks> StartAsync(int silos)
    {
        Skip.UnlessTool("ip");
        Skip.Unless(Environment.UserName == "root", "Needs root, to make network namespaces.");
        SiloNetworks networks = new(silos);
        try
        {
            Skip.Unless(
                await RunAsync("netns", "add", networks.Namespace(Hub)) is null, "Network namespaces cannot be made here.");
            await networks.InAsync(Hub, "link", "add", "bridge", "type", "bridge");
            await networks.InAsync(Hub, "link", "set", "bridge", "up");
            string uplink = $"ops{Environment.ProcessId}";
            await RequireAsync("link", "add", uplink, "type", "veth", "peer", "name", "host", "netns", networks.Namespace(Hub));
            foreach (string address in (string[])[networks.HostAddress, networks.DatabaseAddress, networks.ClientAddress])
            {
                await RequireAsync("addr", "add", address + "/24", "dev", uplink);
            }

            await RequireAsync("link", "set", uplink, "up");
            await networks.PlugAsync("host");
            for (int i = 0; i < silos; i++)
            {
                string silo = $"{i}";
                await RequireAsync("netns", "add", networks.Namespace(silo));
                await networks.InAsync(
                    Hub, "link", "add", Port(i), "type", "veth", "peer", "name", "eth0", "netns", networks.Namespace(silo));
                await networks.InAsync(silo, "addr", "add", networks.Address(i) + "/24", "dev", "eth0");
                await networks.InAsync(silo, "link", "set", "lo", "up");
                await networks.InAsync(silo, "link", "set", "eth0", "up");
                await networks.PlugAsync(Port(i));
            }

            return networks;
        }
        catch
        {
            await networks.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns a silo's address.</summary>
    public string Address(int silo) => $"{_prefix}.{silo + 2}";

    /// <summary>Returns the wrapper command that starts a silo in its namespace.</summary>
    public string[] Launcher(int silo) => ["ip", "netns", "exec", Namespace($"{silo}")];

    /// <summary>Takes a silo's link down, so that packets in both directions are dropped silently.</summary>
    public Task SilenceAsync(int silo) => InAsync(Hub, "link", "set", Port(silo), "down");

    /// <summary>Silently drops a silo's packets to some addresses, by resolving them to an unused MAC address.</summary>
    public Task DropAsync(int silo, string[] addresses) => Task.WhenAll(addresses.Select(
        a => InAsync($"{silo}", "neigh", "replace", a, "lladdr", "02:00:00:00:00:01", "dev", "eth0", "nud", "permanent")));

    /// <summary>Reverts <see cref="DropAsync"/>.</summary>
    public Task RestoreAsync(int silo, string[] addresses) =>
        Task.WhenAll(addresses.Select(a => InAsync($"{silo}", "neigh", "del", a, "dev", "eth0")));

    public async ValueTask DisposeAsync()
    {
        _guard.StandardInput.Close();
        await _guard.WaitForExitAsync();
        _guard.Dispose();
    }

    private static string Port(int silo) => $"silo{silo}";

    private string Namespace(string name) => $"{_name}-{name}";

    private async Task PlugAsync(string port)
    {
        await InAsync(Hub, "link", "set", port, "master", "bridge");
        await InAsync(Hub, "link", "set", port, "up");
    }

    private Task InAsync(string name, params string[] arguments) => RequireAsync(["-n", Namespace(name), .. arguments]);

    private static async Task RequireAsync(params string[] arguments)
    {
        if (await RunAsync(arguments) is { } error)
            throw new InvalidOperationException($"ip {string.Join(' ', arguments)}: {error}");
    }

    /// <summary>Runs <c>ip</c>. Returns its error output, or null on success.</summary>
    private static async Task<string?> RunAsync(params string[] arguments)
    {
        ProcessTextOutput ip = await Process.RunAndCaptureTextAsync("ip", arguments);
        return ip.ExitStatus.ExitCode == 0 ? null : ip.StandardError.Trim();
    }
}
