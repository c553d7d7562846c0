using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Hosting.Reload;
using OpSync.Modules.Fleet.Discovery;
using OpSync.Silo.Hosting;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Runs the production DNS discovery against the records of the simulated pods.</summary>
internal sealed class SimNodeFinders(ServiceWorld world, IServiceProvider services, TimeProvider time) : INodeFinders
{
    /// <summary>Seconds for which caches may return the address of a deleted pod.</summary>
    private const int CacheSeconds = 20;

    private DnsNodeDiscovery? _finder;
    private TaskCompletionSource? _ended;
    private bool _isDiscovering;

    public async Task BeginAsync(NodeGroup group)
    {
        await EndAsync(group.Name);
        _finder = ActivatorUtilities.CreateInstance<DnsNodeDiscovery>(
            services, group, (Func<string, CancellationToken, Task<IPAddress[]>>)ResolveAsync);
        services.GetRequiredService<ServiceProcess>().RunInline(() => RunAsync(_finder));
    }

    public Task EndAsync(string name)
    {
        _finder = null;
        if (!_isDiscovering) return Task.CompletedTask;

        _ended = new TaskCompletionSource();
        return _ended.Task;
    }

    private async Task RunAsync(DnsNodeDiscovery? finder)
    {
        while (finder is not null && finder == _finder)
        {
            _isDiscovering = true;
            await finder.DiscoverAsync(CancellationToken.None);
            _isDiscovering = false;
            _ended?.TrySetResult();
            await Task.Delay(DnsNodeDiscovery.Period, time);
        }
    }

    private Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (world.Has(ServiceEventKind.DnsOutage)) return Fail(SocketError.TryAgain);

        bool isService = host == ConfigFiles.GroupName;
        IPAddress[] addresses =
        [
            .. world.Replicas.Where(r => isService || host == $"{r.Name}.{ConfigFiles.GroupName}").Select(RecordOf)
                .OfType<IPAddress>(),
        ];
        return isService && addresses is [] ? Fail(SocketError.HostNotFound) : Task.FromResult(addresses);

        static Task<IPAddress[]> Fail(SocketError error) => Task.FromException<IPAddress[]>(new SocketException((int)error));
    }

    /// <summary>After some replacements, lookups alternate between a current cache and one with the previous record.</summary>
    private IPAddress? RecordOf(Replica replica)
    {
        if (replica.Has(ServiceEventKind.Unpublished)) return null;

        bool hasStaleCache = replica.Find(ServiceEventKind.ReplacePod) is { } e
            && e.Size % 2 == 0 && world.Now < e.At + CacheSeconds;
        return hasStaleCache && world.Now / 3 % 2 == 0 ? replica.PreviousAddress : replica.Address;
    }
}
