using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;

namespace OpSync.Modules.State.Receipts;

/// <summary>Blocks whose receipts are downloaded together.</summary>
/// <param name="IsNew">Whether clients may still be executing the blocks.</param>
/// <param name="Stream">The request of the stream that has started the download; null for other readers.</param>
/// <param name="BytesMax">The size of the lists after which the download ends.</param>
internal sealed record WantedReceipts(ReceiptsBlockRef[] Blocks, bool IsNew, StreamReceiptsRequest? Stream, int BytesMax);
