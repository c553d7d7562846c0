using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Receipts;
using OpSync.Modules.State.Receipts;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.State;

/// <summary>Fetches, stores and reads the world state and the receipts of stored blocks.</summary>
public static class StateModule
{
    /// <summary>Size of the receipt cache in bytes.</summary>
    private const long ReceiptBytes = 64L << 20;

    public static void AddState(this SiloComposition silo)
    {
        silo.Services.AddSingleton(new ReceiptCache(ReceiptBytes));
        silo.Services.AddSingleton<ReceiptProvider>();
        silo.Services.AddSingleton<ReceiptDownloader>();
    }
}
