using System.Collections.Concurrent;
using OpSync.Contracts.Heads;

namespace OpSync.SiloKit;

/// <summary>Records the client status reports that node grains send to the head grain.</summary>
internal sealed class NodeReportRecorder : IIncomingGrainCallFilter
{
    private readonly ConcurrentQueue<ClientHeadUpdate> _all = [];

    public ClientHeadUpdate[] All => [.. _all];

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.InterfaceMethod.Name == nameof(IHeadGrain.ReportClientHead))
            _all.Enqueue((ClientHeadUpdate)context.Request.GetArgument(0)!);
        return context.Invoke();
    }
}
