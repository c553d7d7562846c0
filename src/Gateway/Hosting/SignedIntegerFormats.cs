using Microsoft.OpenApi;

namespace OpSync.Gateway.Hosting;

/// <summary>Replaces the unsigned integer formats of an OpenAPI document with the two that the specification defines.</summary>
/// <remarks>Client generators map an unknown format such as uint64 to 32 bits, which overflow. Heights are below 2^63.</remarks>
internal sealed class SignedIntegerFormats : OpenApiVisitorBase
{
    public static void Apply(OpenApiDocument document) => new OpenApiWalker(new SignedIntegerFormats()).Walk(document);

    public override void Visit(IOpenApiSchema schema)
    {
        if (schema is not OpenApiSchema { Format: "uint64" or "uint32" or "uint16" or "uint8" } unsigned) return;
        unsigned.Format = unsigned.Format is "uint64" or "uint32" ? "int64" : "int32";
        unsigned.Minimum ??= "0";
    }
}
