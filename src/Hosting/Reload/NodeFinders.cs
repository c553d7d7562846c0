using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Modules.Fleet.Discovery;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Reload;

/// <summary>Runs DNS discovery for each node group. Groups can be added and removed at run time.</summary>
internal sealed class NodeFinders(ServiceConfig config, IServiceProvider services) : INodeFinders, IHostedService
{
    // A reload step may still be running at shutdown.
    private readonly ConcurrentDictionary<string, DnsNodeDiscovery> _finders = [];

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (NodeGroup group in config.NodeGroups) await BeginAsync(group);
    }

    public async Task BeginAsync(NodeGroup group)
    {
        await EndAsync(group.Name);
        DnsNodeDiscovery finder = ActivatorUtilities.CreateInstance<DnsNodeDiscovery>(
            services, group, (Func<string, CancellationToken, Task<IPAddress[]>>)DnsNodeDiscovery.ResolveAsync);
        _finders[group.Name] = finder;
        await finder.StartAsync(CancellationToken.None);
    }

    public async Task EndAsync(string name)
    {
        if (!_finders.TryRemove(name, out DnsNodeDiscovery? finder)) return;
        await finder.StopAsync(CancellationToken.None);
        finder.Dispose();
    }

    /// <summary>Cancels discovery without waiting for its grain calls, which hang during a database outage.</summary>
    public Task StopAsync(CancellationToken cancellationToken)
    {
        foreach (DnsNodeDiscovery finder in _finders.Values) finder.Dispose();
        return Task.CompletedTask;
    }
}
