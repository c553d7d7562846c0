namespace OpSync.Codec.Snappy;

/// <summary>Properties of a framed stream other than its content.</summary>
/// <param name="HasOptionalChunks">
/// True if the stream has chunks without content: padding, skippable types, or a repeated stream identifier. These are
/// unnecessary bytes that the sender controls.
/// </param>
public readonly record struct FramingInfo(bool HasOptionalChunks);
