using System.Buffers;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Methods;

namespace OpSync.GrainSimulationKit.WholeService.Sources;

/// <summary>The <c>optimism_syncStatus</c> that an instance's gateway served in each second of a run.</summary>
/// <remarks>
/// An instance behind a gateway does not affect that gateway, and equal chain events produce equal chains. A second run can
/// therefore replay the responses as its trusted source.
/// </remarks>
internal sealed class GatewayRecording
{
    private readonly Dictionary<int, TrustedHeads> _responses = [];

    /// <summary>Returns the heads and the status of a second; null if the gateway was down.</summary>
    public TrustedHeads? At(int second) => _responses.GetValueOrDefault(second);

    /// <summary>Records the current response of the first instance for the first chain.</summary>
    public void Record(ServiceWorld world)
    {
        if (world.Instances[0].Gateway is not { } process) return;

        TrueChain chain = world.Chains[0];
        int second = world.Now;
        process.Run(async () =>
        {
            HeadsReport report = await process.Grains.GetHeads(chain.Id).GetReport();
            TrustedHeads heads = TrustedHeads.Of(report, isNamed: true);
            L2BlockRef? stored = report.Stored is { } id ? chain.Rollup.Find(id.Hash)?.Ref : null;
            _responses[second] = heads with { StatusJson = heads.StatusJson is { } json ? Serve(json, stored) : null };
        });
    }

    private static byte[] Serve(byte[] composed, L2BlockRef? stored)
    {
        using JsonDocument document = JsonDocument.Parse(composed);
        if (SyncStatus.Read(document.RootElement, out SyncStatus? status) is { } fault) throw new SimulationException(fault);

        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) OptimismMethods.AsServed(status!, stored).Write(writer);
        return json.WrittenSpan.ToArray();
    }
}
