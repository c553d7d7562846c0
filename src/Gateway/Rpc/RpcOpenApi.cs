using System.Text.Json.Nodes;
using Microsoft.OpenApi;

namespace OpSync.Gateway.Rpc;

/// <summary>Describes the route of JSON-RPC, which reads its body itself.</summary>
internal static class RpcOpenApi
{
    public static void Describe(OpenApiOperation operation)
    {
        OpenApiSchema id = new()
        {
            Type = JsonSchemaType.String | JsonSchemaType.Number | JsonSchemaType.Null,
            Description = "Returned in the response. A call without an ID gets no response."
        };
        OpenApiSchema call = Object(["jsonrpc", "method"], new Dictionary<string, IOpenApiSchema>
        {
            ["jsonrpc"] = Version(),
            ["id"] = id,
            ["method"] = new OpenApiSchema { Type = JsonSchemaType.String },
            ["params"] = new OpenApiSchema { Type = JsonSchemaType.Array | JsonSchemaType.Null, Items = new OpenApiSchema() },
        });
        OpenApiSchema error = Object(["code", "message"], new Dictionary<string, IOpenApiSchema>
        {
            ["code"] = new OpenApiSchema { Type = JsonSchemaType.Integer },
            ["message"] = new OpenApiSchema { Type = JsonSchemaType.String },
        });
        OpenApiSchema answer = Object(["jsonrpc", "id"], new Dictionary<string, IOpenApiSchema>
        {
            ["jsonrpc"] = Version(),
            ["id"] = id,
            ["result"] = new OpenApiSchema
            {
                Description = "Result of a successful call; null if the requested item does not exist."
            },
            ["error"] = error,
        });
        operation.RequestBody = new OpenApiRequestBody
        {
            Required = true,
            Content = RpcEndpoint.JsonTypes.ToDictionary(static t => t, IOpenApiMediaType (_) => OneOrMany(call))
        };
        operation.Responses = new OpenApiResponses
        {
            ["200"] = new OpenApiResponse
            {
                Description = "The response, or an array of responses for a batch. Failed calls also have this status.",
                Content = Json(OneOrMany(answer))
            },
            ["204"] = new OpenApiResponse { Description = "No call had an id." },
        };
        foreach ((string status, string description) in ((string, string)[])[
            ("404", "No such chain."), ("408", "Timed out receiving the body."), ("413", "The body is too long."),
            ("415", "The content type is not JSON."), ("503", "Too many concurrent request bodies.")
        ])
        {
            operation.Responses[status] =
                new OpenApiResponse { Description = description, Content = Json(new OpenApiMediaType { Schema = answer }) };
        }
    }

    private static Dictionary<string, IOpenApiMediaType> Json(OpenApiMediaType type) =>
        new() { [RpcEndpoint.JsonTypes[0]] = type };

    private static OpenApiSchema Version() => new() { Type = JsonSchemaType.String, Enum = [JsonValue.Create("2.0")] };

    private static OpenApiMediaType OneOrMany(OpenApiSchema one) =>
        new() { Schema = new OpenApiSchema { OneOf = [one, new OpenApiSchema { Type = JsonSchemaType.Array, Items = one }] } };

    private static OpenApiSchema Object(HashSet<string> required, Dictionary<string, IOpenApiSchema> properties) =>
        new() { Type = JsonSchemaType.Object, Required = required, Properties = properties };
}
