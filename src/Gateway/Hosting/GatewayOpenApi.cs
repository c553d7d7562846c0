using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Mvc.Infrastructure;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Hosting;

/// <summary>The OpenAPI document, with the scope that each route needs.</summary>
internal static class GatewayOpenApi
{
    private const string SchemeId = "bearer";

    /// <summary>Schema names for types shared with the grains. Generated clients use them as class names.</summary>
    private static readonly Dictionary<Type, string> SharedNames = new()
    {
        [typeof(RangeReport)] = "RangeJson",
        [typeof(PageJson<RangeReport>)] = "PageJsonOfRangeJson",
        [typeof(StreamReport)] = "StreamJson",
        [typeof(PageJson<StreamReport>)] = "PageJsonOfStreamJson",
        [typeof(PeerReport)] = "PeerJson",
        [typeof(PageJson<PeerReport>)] = "PageJsonOfPeerJson",
        [typeof(NodeReport)] = "NodeJson",
        [typeof(PageJson<NodeReport>)] = "PageJsonOfNodeJson",
        [typeof(NodeFactsReport)] = "NodeFactsJson",
        [typeof(NodeFactReport)] = "NodeFactJson",
        [typeof(RollingRestartReport)] = "TurnJson",
        [typeof(RollingRestartNodeReport)] = "TurnNodeJson",
        [typeof(RollingRestartPost)] = "TurnPostJson",
        [typeof(RollingRestartStepPost)] = "TurnStepPostJson",
        [typeof(StateReport)] = "StateSyncJson",
        [typeof(PageJson<StateReport>)] = "PageJsonOfStateSyncJson",
        [typeof(StoreReport)] = "StoreStatusJson",
        [typeof(StallReport)] = "StallJson",
        [typeof(RangeStagesReport)] = "RangeStagesJson",
        [typeof(TimeLeftReport)] = "TimeLeftJson",
        [typeof(PeerContribution)] = "ShareJson",
        [typeof(PeerLedgerEntry)] = "LedgerJson",
        [typeof(HashConflict)] = "ContradictionJson",
        [typeof(BlockId)] = "BlockIdJson",
        [typeof(HealthSummary)] = "Verdict",
        [typeof(PairSyncMessage)] = "PairNews",
        [typeof(RemoteRestarts)] = "TurnElsewhere",
    };

    public static void Configure(OpenApiOptions options)
    {
        options.OpenApiVersion = OpenApiSpecVersion.OpenApi3_1;
        options.CreateSchemaReferenceId = static info => IsText(TypeOf(info))
            ? null : SharedNames.GetValueOrDefault(TypeOf(info)) ?? OpenApiOptions.CreateDefaultSchemaReferenceId(info);
        // the same as GET, without its body
        options.ShouldInclude = static description => description.HttpMethod != HttpMethods.Head;
        options.AddDocumentTransformer(static (document, context, _) =>
        {
            document.Info.Title = "OpSync";
            document.Info.Version = context.ApplicationServices.GetRequiredService<GatewaySettings>().Version;
            document.Info.Description =
                "Backfills missing blocks for OP Stack nodes. Blocks are verified by hash chain to an anchor, stored and served.";
            document.Servers = [];
            ProblemOpenApi.Describe(document);
            SignedIntegerFormats.Apply(document);
            document.Components ??= new OpenApiComponents();
            document.Components.SecuritySchemes ??= new Dictionary<string, IOpenApiSecurityScheme>();
            document.Components.SecuritySchemes[SchemeId] = new OpenApiSecurityScheme
            {
                Type = SecuritySchemeType.Http,
                Scheme = "bearer",
                Description =
                    "A token from 'opsync token new', or an HS256 JWT with iat within 60 s signed with the configured secret.",
            };
            return Task.CompletedTask;
        });
        options.AddOperationTransformer(static (operation, context, _) =>
        {
            IList<object> metadata = context.Description.ActionDescriptor.EndpointMetadata;
            AddMediaTypes(operation, metadata);
            BlockOpenApi.Describe(operation, context.Document!);
            RecordOpenApi.Describe(operation, context.Document!);
            if (context.Description.RelativePath == "rpc/{chain}") RpcOpenApi.Describe(operation);
            if (metadata.OfType<IAllowAnonymous>().Any()) return Task.CompletedTask;
            string scope = metadata.OfType<IAuthorizeData>().LastOrDefault()?.Policy ?? Policies.Admin;
            operation.Description = $"{operation.Description} Needs the scope {scope}.".TrimStart();
            operation.Security =
            [
                new OpenApiSecurityRequirement { [new OpenApiSecuritySchemeReference(SchemeId, context.Document)] = [] },
            ];
            return Task.CompletedTask;
        });
        options.AddSchemaTransformer(static (schema, context, _) => DescribeSchemaAsync(schema, context));
    }

    private static Task DescribeSchemaAsync(OpenApiSchema schema, OpenApiSchemaTransformerContext context)
    {
        ICustomAttributeProvider? source = context.JsonPropertyInfo?.AttributeProvider
            ?? (context.ParameterDescription?.ParameterDescriptor as IParameterInfoParameterDescriptor)?.ParameterInfo;
        if (source?.GetCustomAttributes(
            typeof(AllowedValuesAttribute), inherit: false) is [AllowedValuesAttribute allowed, ..])
        {
            schema.Enum = [.. allowed.Values.Select(static v => (JsonNode)JsonValue.Create((string)v!))];
        }

        Type type = TypeOf(context.JsonTypeInfo);
        if (IsText(type)) schema.Type = JsonSchemaType.String;

        // The library cannot detect the type of a height with a converter. Generated clients need only its form as a number.
        if (type == typeof(ulong) && schema.Type is null or JsonSchemaType.Null)
            schema.Type = JsonSchemaType.Integer | (context.JsonTypeInfo.Type == type ? 0 : JsonSchemaType.Null);
        if (!SharedNames.ContainsKey(type) || type.IsGenericType || schema.Required is { Count: > 0 })
            return Task.CompletedTask;

        // If a type marks no member as required, all are that are never omitted. The library does not inspect nullable types.
        schema.Required = new HashSet<string>();
        foreach (JsonPropertyInfo member in context.JsonTypeInfo.Options.GetTypeInfo(type).Properties)
        {
            bool mayBeAbsent = member.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: false) == true;
            if (!mayBeAbsent) schema.Required.Add(member.Name);
            if (IsText(member.PropertyType) && schema.Properties?[member.Name] is OpenApiSchema text)
                text.Type = JsonSchemaType.String;
        }

        return Task.CompletedTask;
    }

    private static Type TypeOf(JsonTypeInfo info) => Nullable.GetUnderlyingType(info.Type) ?? info.Type;

    /// <summary>True for types that serialize as JSON strings, which the library cannot detect.</summary>
    private static bool IsText(Type type) => type.IsEnum || type == typeof(Hash32) || type == typeof(PeerKey);

    /// <summary>Adds the media types of non-JSON responses (blocks, streams and text), which the library omits.</summary>
    private static void AddMediaTypes(OpenApiOperation operation, IList<object> metadata)
    {
        foreach (IProducesResponseTypeMetadata produced in metadata.OfType<IProducesResponseTypeMetadata>())
        {
            if (operation.Responses?.GetValueOrDefault($"{produced.StatusCode}")
                is not OpenApiResponse { Content: null or { Count: 0 } } response)
            {
                continue;
            }

            response.Content = produced.ContentTypes
                .ToDictionary(static t => t, static IOpenApiMediaType (_) => new OpenApiMediaType());
        }
    }
}
